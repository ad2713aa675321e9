using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentRender
{
    public static Verb Create(GlobalOptions globals)
    {
        var (instance, reveal) = (ComponentArguments.Instance(), Flags.Reveal());
        return new Verb(
            "render",
            "Show the environment and the files that an instance would start with now (exit 1: something cannot be rendered)",
            "pryvd component render core/0",
            "pryvd component render core/0 --reveal -o json"
        )
        {
            instance,
            reveal,
        }.WithAction(globals, async call =>
        {
            var (process, shown) = await TargetNames.ProcessAsync(call, call.Value(instance));
            var request = new RenderInstanceRequest { Instance = process, Reveal = call.Value(reveal) };
            var reply = await call.Read(options => call.Daemon.Components.RenderInstanceAsync(request, options));
            call.Output.Print(ToJson(shown, reply), Lines(shown, reply));
            return reply.Problem == "" && reply.Files.All(file => file.Problem == "") ? ExitCode.Done : ExitCode.Failed;
        });
    }

    private static string[] Lines(string instance, RenderInstanceReply reply) =>
        [
            Visible.Sanitize($"{instance} on node {reply.Node}{(reply.Problem == "" ? "" : $" cannot start: {reply.Problem}")}"),
            .. reply
                .Environment.OrderBy(item => item.Key, StringComparer.Ordinal)
                .Select(item => Visible.Sanitize($"  {item.Key}={item.Value}")),
            .. reply.Files.SelectMany(Lines),
        ];

    private static IEnumerable<string> Lines(RenderedFile file) =>
        file.Problem != ""
            ? [Visible.Sanitize($"{file.Path} cannot be rendered: {file.Problem}")]
            : file
                .Content.TrimEnd('\n')
                .Split('\n')
                .Select(line => Visible.Sanitize("  " + line))
                .Prepend(Visible.Sanitize($"{file.Path} ({file.Mode})"));

    private static JsonObject ToJson(string instance, RenderInstanceReply reply) =>
        new()
        {
            ["instance"] = instance,
            ["node"] = reply.Node,
            ["problem"] = JsonText.OrNull(reply.Problem),
            ["environment"] = JsonText.Map(reply.Environment),
            ["files"] = JsonText.Array(reply.Files, file => new JsonObject
            {
                ["path"] = file.Path,
                ["mode"] = file.Mode,
                ["content"] = file.Problem == "" ? file.Content : null,
                ["problem"] = JsonText.OrNull(file.Problem),
            }),
        };
}
