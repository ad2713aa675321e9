using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class DataLost
{
    public static Verb Create(GlobalOptions globals)
    {
        var target = new Argument<string>("TARGET") { Description = "A project (shop) or an instance (core/1)" };
        var recover = new Option<string[]>("--recover")
        {
            Description =
                "Add the missing files at or below this path to the live data, except those of databases; . for all; may be repeated",
            HelpName = "PATH",
        };
        var from = new Option<string>("--from")
        {
            Description = "The id of a retired copy [default: the one from the last failover]",
            HelpName = "COPY",
        };
        var verb = new Verb(
            "lost",
            "List the files that stayed on the old machine at a failover, or bring them back",
            "pryvd data lost blog",
            "pryvd data lost blog --recover wordpress/wp-content/uploads"
        )
        {
            target,
            recover,
            from,
        };
        return verb.WithAction(globals, async call =>
        {
            var request = new LostFilesRequest
            {
                Instance = await TargetNames.InstanceAsync(call, call.Value(target)),
                Copy = call.Value(from) ?? "",
                Recover = { call.Value(recover) ?? [] },
            };
            var reply = await call.Once(
                options => call.Daemon.Data.FindLostFilesAsync(request, options),
                Call.DefaultLongTimeout
            );
            Print(call, reply, isRecovered: request.Recover.Count > 0);
            if (reply.Skipped > 0 || reply.Files.Any(file => !file.Missing))
            {
                var project = request.Instance.Split('/')[0];
                Report.Note(
                    call.Terminal,
                    $"to read the files and databases that differ, run '{Suggestion.CloneProject.For(project)} NAME --from {reply.Copy}'."
                );
            }
        });
    }

    private static void Print(Call call, LostFilesReply reply, bool isRecovered)
    {
        var table = new TextTable("STATE", "SIZE", "WRITTEN", "PATH");
        foreach (var file in reply.Files)
        {
            var state = file.Missing ? "missing" : "differs";
            table.Row(
                isRecovered ? "recovered" : state,
                Quantities.FormatApproximateSize(file.Bytes),
                call.Output.Time(file.WrittenMs),
                Visible.Sanitize(file.Path)
            );
        }

        var json = new JsonObject
        {
            ["copy"] = reply.Copy,
            ["node"] = reply.Node,
            ["recovered"] = isRecovered,
            ["count"] = reply.Count,
            ["skipped"] = reply.Skipped,
            ["files"] = JsonText.Array(reply.Files, file => new JsonObject
            {
                ["path"] = file.Path,
                ["bytes"] = file.Bytes,
                ["written"] = Times.Rfc3339(file.WrittenMs),
                ["missing"] = file.Missing,
            }),
        };
        call.Output.Print(json, table, $"copy {reply.Copy} on {reply.Node} has no file that the live data lacks.");
        if (reply.Count > reply.Files.Count)
        {
            Report.Note(call.Terminal, $"{reply.Count - reply.Files.Count} more files are not shown.");
        }

        if (reply.Skipped > 0)
        {
            Report.Note(
                call.Terminal,
                $"skipped {reply.Skipped} of the files, because the live data has another version of them or of their database."
            );
        }

        if (!isRecovered && reply.Files.Any(file => file.Missing))
        {
            Report.Note(
                call.Terminal,
                $"these files are in copy {reply.Copy} on {reply.Node}. Add '--recover PATH' to bring back a missing file, or those in a folder."
            );
        }
    }
}
