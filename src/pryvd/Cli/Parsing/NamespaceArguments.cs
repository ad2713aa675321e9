using System.CommandLine;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Namespaces;

namespace Pryvd.Cli.Parsing;

/// <summary>
/// Turns the names on a command line into full names. As in shell completion, the placeholder in the help tells what a value
/// names, so a new command needs no code for --namespace.
/// </summary>
internal static class NamespaceArguments
{
    /// <summary>These commands must see the components of all namespaces, whatever PRYVD_NAMESPACE says.</summary>
    private static readonly string[] ClusterCommands =
    [
        "cluster",
        "dev",
        "https",
        "dns",
        "leave",
        "namespace",
        "network",
        "node",
        "raft",
    ];

    public static bool AppliesTo(Command command) =>
        !command.Hidden
        && !ClusterCommands.Contains(command.Name)
        && !ListsFollowers(command)
        && command.Parents.OfType<Command>().All(AppliesTo);

    /// <summary>The followers of all namespaces run in default, so a narrowed list would be empty.</summary>
    private static bool ListsFollowers(Command command) =>
        command.Name == "list" && command.Parents.Any(parent => parent.Name == "follow");

    public static T Qualify<T>(Func<string?> space, string? placeholder, T value)
    {
        Func<string, string>? qualify = placeholder switch
        {
            "COMPONENT" or "COMPONENT=COUNT" or "C" or "INSTANCE" or "TARGET" => text => Name(space(), text),
            "WHAT" => text => text == StoredBackup.ClusterSubject ? text : Name(space(), text),
            "SCOPE" or "S" => text => Subject(space(), text),
            _ => null,
        };
        return value switch
        {
            string text when qualify is not null => (T)(object)qualify(text),
            string[] texts when qualify is not null => (T)(object)texts.Select(qualify).ToArray(),
            _ => value,
        };
    }

    public static string Name(string? space, string name)
    {
        if (space is null)
        {
            return name;
        }

        var full = NamespaceName.Qualify(space, name);
        return NamespaceName.OfComponent(full) == space
            ? full
            : throw CliException.Usage(
                $"{name} is not in the namespace {space}.",
                $"add --namespace {NamespaceName.OfComponent(full)}"
            );
    }

    /// <summary>Qualifies a scope, or the subject of events.</summary>
    public static string Subject(string? space, string text) =>
        text.Split('/', 2) switch
        {
            [("component" or "instance" or "user") and var kind, var name] => $"{kind}/{Name(space, name)}",
            ["var", var scope] => $"var/{Subject(space, scope)}",
            _ => text,
        };

    public static string DefaultScope(string? space) =>
        space is null or NamespaceName.Default ? ScopeText.Default : $"{VarScope.ForNamespace(space)}";
}
