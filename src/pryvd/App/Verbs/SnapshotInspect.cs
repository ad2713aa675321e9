using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Membership;

namespace Pryvd.Cli.Verbs;

internal static class SnapshotInspect
{
    public static Verb Create(GlobalOptions globals)
    {
        var file = new Argument<string>("FILE") { Description = "A file that 'snapshot save' wrote" };
        return new Verb(
            "inspect",
            "Check a snapshot and summarize its contents; needs no daemon",
            "pryvd snapshot inspect /backup/state.snapshot"
        )
        {
            file,
        }.WithAction(globals, async call =>
        {
            var info = await call.EntryPoints!.Snapshots.Inspect(Path.GetFullPath(call.Value(file)), call.Stop);
            call.Output.Print(ToJson(info), Table(info), "");
        });
    }

    private static JsonObject ToJson(SnapshotSummary info) =>
        new()
        {
            ["cluster"] = info.Cluster,
            ["cluster_id"] = info.ClusterId,
            ["epoch"] = info.Epoch,
            ["term"] = info.Term,
            ["index"] = info.Index,
            ["cluster_version"] = info.ClusterVersion,
            ["digest"] = info.Digest,
            ["bytes"] = info.Bytes,
            ["nodes"] = info.Nodes,
            ["vars"] = info.Vars,
            ["format"] = info.Format,
        };

    private static TextTable Table(SnapshotSummary info) =>
        new TextTable("SNAPSHOT", "OK")
            .Row("cluster", $"{info.Cluster} ({info.ClusterId})")
            .Row("index", $"{info.Index} (term {info.Term}, epoch {info.Epoch})")
            .Row("cluster version", $"{info.ClusterVersion}")
            .Row("digest", info.Digest)
            .Row("size", $"{info.Bytes} bytes, format {info.Format}")
            .Row("holds", $"{info.Nodes} nodes, {info.Vars} variables");
}
