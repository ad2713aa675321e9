using System.CommandLine;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Messages;
using Pryvd.Model.Users;

namespace Pryvd.Cli.Verbs;

internal static class UserExport
{
    public static Verb Create(GlobalOptions globals)
    {
        var (name, component) = (UserArguments.Name(), UserArguments.Component());
        var to = new Option<string>("--to")
        {
            Description = "File to create",
            HelpName = "FILE",
            Required = true,
        };
        return new Verb(
            "export",
            "Write all data of a user to a file, using the component's 'export' hook. Requires root",
            "pryvd user export ana --to ana.data"
        )
        {
            name,
            component,
            to,
        }.WithAction(globals, async call =>
        {
            var file = Path.GetFullPath(call.Value(to)!);
            if (Path.Exists(file))
            {
                throw new CliException(ExitCode.Conflict, $"{file} already exists; nothing was written.", "specify a new file");
            }

            var found = await call.Read(options =>
                call.Daemon.Users.GetUserAsync(
                    new GetUserRequest { Name = call.Value(name), Component = UserArguments.ComponentOf(call, component) },
                    options
                )
            );
            var home = found.Homes is [var only]
                ? only
                : throw CliException.Usage(
                    $"{call.Value(name)} lives in {Lines.Names([.. found.Homes.Select(item => item.User.Component)])}.",
                    "use --component to choose which data to export"
                );
            if (home.Node.Length == 0)
            {
                throw CliException.Failed(
                    $"{home.User.Instance}, which stores the user's data, is not assigned to a node.",
                    $"'{Suggestion.Explain.For(home.User.Instance)}' shows why"
                );
            }

            var size = await DownloadAsync(call, home, file);
            call.Output.Print(
                new JsonObject
                {
                    ["user"] = home.User.Name,
                    ["instance"] = home.User.Instance,
                    ["file"] = file,
                    ["bytes"] = size,
                },
                $"All data of {Visible.Sanitize(home.User.Name)} is in {Visible.Sanitize(file)} ({Quantities.FormatApproximateSize(size)})."
            );
        });
    }

    /// <summary>Downloads into a temporary file that only the owner can read, and renames the file when it is complete.</summary>
    private static async Task<long> DownloadAsync(Call call, UserHome home, string file)
    {
        var partialFile = $"{file}.part";
        File.Delete(partialFile);
        try
        {
            long size;
            await using (var into = new FileStream(partialFile, PrivateFile.WriteOptions(FileMode.CreateNew)))
            {
                using var stream = call.Daemon.Streams.Join(call.StreamOptions(call.ExplicitTimeout));
                var opening = new StreamOpening
                {
                    Node = home.Node,
                    What = Operations.UserMove.ExportStream,
                    Job = Random.Shared.NextInt64(),
                    Replica = $"{home.User.Component}/{UserName.KeyOf(home.User.Name)}",
                };
                await stream.RequestStream.WriteAsync(new StreamPiece { Opening = opening }, call.Stop);
                await stream.RequestStream.CompleteAsync();
                await ReceiveAsync(stream.ResponseStream, into, call.Stop);
                size = into.Length;
            }

            File.Move(partialFile, file);
            return size;
        }
        finally
        {
            File.Delete(partialFile);
        }
    }

    private static async Task ReceiveAsync(IAsyncStreamReader<StreamPiece> from, FileStream into, CancellationToken cancel)
    {
        while (await from.MoveNext(cancel))
        {
            if (from.Current.End is { } end)
            {
                if (end.ExitCode != 0)
                {
                    throw CliException.Failed(
                        $"The hook {Model.Components.HookNames.Export} exited with code {end.ExitCode}: {end.LastWords}"
                    );
                }

                return;
            }

            await into.WriteAsync(from.Current.Data.Memory, cancel);
        }

        throw CliException.Failed("The stream closed before all data had arrived; nothing was written.");
    }
}
