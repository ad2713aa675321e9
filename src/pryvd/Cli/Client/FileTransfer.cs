using System.IO.Pipelines;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Copies files between this machine and a service, with the naming rules of <c>docker cp</c>: the source goes into the destination
/// if that is a folder, and otherwise gets its name. Of a source that ends in a dot, only the content is copied.
/// </summary>
/// <param name="user">The user in the service, or empty for its own.</param>
internal sealed class FileTransfer(Call call, string service, string user)
{
    /// <summary>Exits with 0 if the destination is a folder, with 3 if it is something else, and with 1 if only its parent exists.</summary>
    private const string FindFolder = "test -d \"$0\" && exit 0; test -e \"$0\" && exit 3; test -d \"$1\" && exit 1; exit 2";

    private static readonly int[] NotFoundExitCodes = [126, 127];

    public FileArchive Archive { get; } =
        new(name => Report.Note(call.Terminal, $"{Visible.Sanitize(name)} is no ordinary file, and was skipped."), call.Stop);

    /// <returns>The path of the copy in the service.</returns>
    public async Task<string> UploadAsync(string source, string destination)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(source));
        if (!Path.Exists(full))
        {
            throw new CliException(ExitCode.NotFound, $"{Visible.Sanitize(source)} does not exist.");
        }

        var (folder, name) = SplitRemote(destination);
        var found = await RunAsync(["sh", "-c", FindFolder, destination, folder], Stream.Null, Stream.Null);
        var isFolder = found == 0;
        if (isFolder)
        {
            (folder, name) = (destination, Path.GetFileName(source) == "." ? "" : Path.GetFileName(full));
        }
        else if (found == 3 && Directory.Exists(full))
        {
            throw CliException.Failed($"{Visible.Sanitize(destination)} is a file, and a folder cannot replace it.");
        }
        else if (found is not (1 or 3) || destination.EndsWith('/'))
        {
            var missing = $"{service} has no folder {(found == 1 ? destination : folder)}";
            throw new CliException(ExitCode.NotFound, $"{Visible.Sanitize(missing)}.", "create it first with 'pryvd exec'");
        }

        await ConnectAsync(
            output => Archive.PackAsync(full, name, output),
            input => RunTarAsync(["-xof", "-", "-C", folder], input, Stream.Null)
        );
        return isFolder ? $"{destination.TrimEnd('/')}/{name}" : destination;
    }

    /// <param name="copy">The id of an older copy or a backup, or null for the running service.</param>
    /// <returns>The local path of the copy.</returns>
    public async Task<string> DownloadAsync(string source, string destination, string? copy)
    {
        var (folder, name) = SplitRemote(source);
        var target = TargetOf(destination, name);
        if (copy is null)
        {
            await ConnectAsync(
                output => RunTarAsync(["-cf", "-", "-C", folder, $"./{name}"], Stream.Null, output),
                input => Archive.UnpackAsync(input, name, target)
            );
            return target;
        }

        var request = new TakeFilesRequest
        {
            Instance = service,
            Copy = copy,
            Path = source,
        };
        using var stream = call.Daemon.Data.TakeFiles(request, call.StreamOptions(call.ExplicitTimeout));
        await stream.ResponseStream.MoveNext(call.Stop);
        var header = stream.ResponseStream.Current.Header;
        await ConnectAsync(
            async output =>
            {
                await foreach (var chunk in stream.ResponseStream.ReadAllAsync(call.Stop))
                {
                    await output.WriteAsync(chunk.Data.Memory, call.Stop);
                }
            },
            input =>
                header.PlainFile
                    ? Archive.WriteAsync(
                        input,
                        target,
                        (UnixFileMode)header.Mode,
                        DateTimeOffset.FromUnixTimeMilliseconds(header.WrittenMs)
                    )
                    : Archive.UnpackAsync(input, header.Root, target),
            forwardsFailure: true
        );
        return target;
    }

    /// <summary>Returns the folder and the last name of a path. The name is empty if the path stands for a folder's content.</summary>
    private static (string Folder, string Name) SplitRemote(string path)
    {
        var trimmed = path.TrimEnd('/');
        var slash = trimmed.LastIndexOf('/');
        var name = trimmed[(slash + 1)..];
        if (name is "" or "." or "..")
        {
            return (path, "");
        }

        return (slash < 0 ? "." : trimmed[..(slash + 1)], name);
    }

    private static string TargetOf(string destination, string name)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(destination));
        if (Directory.Exists(full))
        {
            // The user has chosen this folder, so it may be a link.
            return Path.Combine(Directory.ResolveLinkTarget(full, returnFinalTarget: true)?.FullName ?? full, name);
        }

        // The copy replaces what is at the destination, which must not happen to a device.
        if (destination == "-" || Path.GetDirectoryName(full) == "/dev")
        {
            throw CliException.Usage(
                "The destination must be a file or a folder.",
                "'pryvd exec SERVICE cat FILE' prints a file"
            );
        }

        var parent = Path.EndsInDirectorySeparator(destination) ? full : Path.GetDirectoryName(full)!;
        return Directory.Exists(parent)
            ? full
            : throw new CliException(ExitCode.NotFound, $"There is no folder {Visible.Sanitize(parent)}.", "create it first");
    }

    /// <summary>Streams the output of one function into another. If both fail, the cause is thrown instead of its effect.</summary>
    /// <param name="forwardsFailure">Whether the consumer needs to learn of a failure, because its input may end anywhere.</param>
    private static async Task ConnectAsync(Func<Stream, Task> produce, Func<Stream, Task> consume, bool forwardsFailure = false)
    {
        var pipe = new Pipe();
        var consuming = ConsumeAsync();
        try
        {
            await produce(pipe.Writer.AsStream(leaveOpen: true));
        }
        catch (Exception failure) when (forwardsFailure)
        {
            await pipe.Writer.CompleteAsync(failure);
            throw;
        }
        finally
        {
            await pipe.Writer.CompleteAsync();
            await consuming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await consuming;

        async Task ConsumeAsync()
        {
            try
            {
                await consume(pipe.Reader.AsStream(leaveOpen: true));
                await pipe.Reader.CompleteAsync();
            }
            catch (Exception failure)
            {
                // The producer's next write throws this exception.
                await pipe.Reader.CompleteAsync(failure);
                throw;
            }
        }
    }

    private async Task RunTarAsync(string[] arguments, Stream input, Stream output)
    {
        if (await RunAsync(["tar", .. arguments], input, output) is not 0 and var exitCode)
        {
            throw CliException.Failed(
                $"tar exited with code {exitCode} in {Visible.Sanitize(service)}, so files may be missing."
            );
        }
    }

    private async Task<int> RunAsync(string[] command, Stream input, Stream output)
    {
        using var exec = new ExecClient(call) { Input = input, Output = output };
        var order = new ProgramOrder
        {
            Instance = service,
            Command = { command },
            User = user,
        };
        var exitCode = await exec.RunAsync(order, hasTerminal: false);
        return NotFoundExitCodes.Contains(exitCode)
            ? throw CliException.Failed(
                $"'{command[0]}' cannot be run in {Visible.Sanitize(service)}, and 'pryvd cp' needs it.",
                "use another service that mounts the same volume"
            )
            : exitCode;
    }
}
