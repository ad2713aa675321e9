using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NamespaceShow
{
    public static Verb Create(GlobalOptions globals)
    {
        var (name, stale) = (NamespacePut.Name(), Flags.Stale());
        var verb = new Verb("show", "Show the settings and components of a namespace", "pryvd namespace show staging")
        {
            name,
            stale,
        };
        return verb.WithAction(globals, async call =>
        {
            var reply = await NamespaceList.ReadAsync(call, call.Mode(stale));
            var space = NamespaceList.Find(reply, call.Value(name));
            (string Label, string Value)[] rows =
            [
                ("namespace", space.Name),
                ("state", NamespaceList.StateOf(space)),
                ("domain", space.Domain),
                ("memory", NamespaceList.MemoryOf(space)),
                ("expires", space.ExpiresMs > 0 ? call.Output.Time(space.ExpiresMs) : ""),
                ("components", string.Join(", ", space.Components)),
                ("restorable", string.Join(", ", space.DeletedComponents)),
                ("variables", string.Join(", ", space.Variables)),
            ];
            var lines = rows.Where(row => row.Value.Length > 0).Select(row => $"{row.Label, -12}{row.Value}");
            call.Output.Print(NamespaceList.ToJson(space), [.. lines]);
            call.Output.Age(reply.Info);
        });
    }
}
