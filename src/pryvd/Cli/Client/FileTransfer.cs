using System.IO.Pipelines;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Projects;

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

    /// <summary>The exit code with which a node reports the failure of a step that it did itself.</summary>
    private const int Refused = 4;

    private const int ChunkBytes = 64 << 10;

    private static readonly PipeOptions PipeLimits = new(
        pauseWriterThreshold: 2 << 20,
        resumeWriterThreshold: 1 << 20,
        minimumSegmentSize: ChunkBytes
    );

    public FileArchive Archive { get; } = new(name => Report.Note(call.Terminal, DescribeSkipped(name)), call.Stop);

    /// <summary>The containers that have received all files.</summary>
    public List<string> Written { get; } = [];

    /// <returns>The path of the copy in the service.</returns>
    public async Task<string> UploadAsync(string source, string destination)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(source));
        if (!Path.Exists(full))
        {
            throw new CliException(ExitCode.NotFound, $"{Visible.Sanitize(source)} does not exist.");
        }

        var ownName = Path.GetFileName(source) == "." ? "" : Path.GetFileName(full);
        return await WriteAsync(destination, ownName, Directory.Exists(full), "unpack", (name, output) =>
            Task.Run(() => Archive.Pack(full, name, output))
        );
    }

    /// <summary>Puts files from an older copy or a backup into the service, with their owners.</summary>
    /// <returns>Their path in the service.</returns>
    public Task<string> RestoreAsync(TakeFilesRequest source, string destination) =>
        WriteAsync(destination, SplitRemote(source.Path).Name, isSourceFolder: false, "restore", (name, output) =>
            TakeAsync(source, (header, input) => Task.Run(() => Archive.Repack(header, input, name, output)))
        );

    /// <param name="pack">Writes the archive, in which the source has the given name.</param>
    private async Task<string> WriteAsync(
        string destination,
        string ownName,
        bool isSourceFolder,
        string action,
        Func<string, Stream, Task> pack
    )
    {
        var (folder, name) = SplitRemote(destination);
        var found = await RunAsync(
            OrderOf("find", folder, name, ["sh", "-c", FindFolder, destination, folder]),
            Stream.Null,
            Stream.Null
        );
        var isFolder = found == 0;
        if (isFolder)
        {
            (folder, name) = (destination, ownName);
        }
        else if (found == 3 && isSourceFolder)
        {
            throw CliException.Failed($"{Visible.Sanitize(destination)} is a file, and a folder cannot replace it.");
        }
        else if (found is not (1 or 3) || destination.EndsWith('/'))
        {
            var missing = $"{service} has no folder {(found == 1 ? destination : folder)}";
            throw new CliException(ExitCode.NotFound, $"{Visible.Sanitize(missing)}.", "create it first with 'pryvd exec'");
        }

        var order = OrderOf(action, folder, name, ["tar", action == "restore" ? "-xf" : "-xof", "-", "-C", folder]);
        foreach (var container in await ContainersAsync(destination))
        {
            await ConnectAsync(
                output => pack(name, output),
                input => RunTarAsync(new ProgramOrder(order) { Instance = container }, input, Stream.Null)
            );
            Written.Add(container);
        }

        return isFolder ? $"{destination.TrimEnd('/')}/{name}" : destination;
    }

    /// <summary>Returns all containers of a service that is named like shop/web, unless they share the path as a volume.</summary>
    private async Task<List<string>> ContainersAsync(string path)
    {
        if (service.Split('/') is not [var project, var name] || InstanceId.TryParse(service, out _))
        {
            return [service];
        }

        var reply = await call.Read(options =>
            call.Daemon.Components.GetComponentAsync(
                new GetComponentRequest
                {
                    Name = project,
                    Mode = new ReadMode { Stale = true },
                },
                options
            )
        );
        var processes = SpecJson
            .Read(reply.Component.SpecJson)
            .PartProcesses.Where(process => process.Part.Name == name)
            .ToList();
        if (
            processes.Count == 0
            || processes[0].Part.Folders.Keys.Any(volume => HomePath.Split(path).AsSpan().StartsWith(HomePath.Split(volume)))
        )
        {
            return [service];
        }

        var elsewhere =
            from instance in reply.Component.Instances
            where instance.Id.Split('/')[0] == MemberNames.Create(project, name) && ComponentFormatter.Runs(instance)
            from part in instance.Parts
            select $"{instance.Id}/{part}";
        return [.. processes.Select(process => $"{project}/{process.Name}"), .. elsewhere];
    }

    /// <param name="older">Names an older copy or a backup. Null for the running service.</param>
    /// <returns>The local path of the copy.</returns>
    public async Task<string> DownloadAsync(string source, string destination, TakeFilesRequest? older)
    {
        var (folder, name) = SplitRemote(source);
        var target = TargetOf(destination, name);
        if (older is null)
        {
            await ConnectAsync(
                output =>
                    RunTarAsync(
                        OrderOf("pack", folder, name, ["tar", "-cf", "-", "-C", folder, $"./{name}"]),
                        Stream.Null,
                        output
                    ),
                input => Archive.UnpackAsync(input, name, target),
                forwardsFailure: true
            );
            await new FetchRecorder(call, service).RunAsync(source, target, [.. Archive.Unpacked.Keys]);
            return target;
        }

        await TakeAsync(older, (header, input) =>
            header.PlainFile
                ? Archive.WriteAsync(
                    input,
                    target,
                    (UnixFileMode)header.Mode,
                    DateTimeOffset.FromUnixTimeMilliseconds(header.WrittenMs)
                )
                : Archive.UnpackAsync(input, header.Root, target)
        );
        return target;
    }

    private async Task TakeAsync(TakeFilesRequest request, Func<FilesHeader, Stream, Task> consume)
    {
        using var stream = call.Daemon.Data.TakeFiles(request, call.StreamOptions(call.ExplicitTimeout));
        await stream.ResponseStream.MoveNext(call.Stop);
        var header = stream.ResponseStream.Current.Header;
        if (header.Copy.Length > 0)
        {
            var id = Visible.Sanitize(header.Copy[..Math.Min(8, header.Copy.Length)]);
            Report.Note(call.Terminal, $"Reading copy {id} from {ClusterTimeText.Format(header.CopyMs)}.");
        }

        await ConnectAsync(
            async output =>
            {
                await foreach (var chunk in stream.ResponseStream.ReadAllAsync(call.Stop))
                {
                    await output.WriteAsync(chunk.Data.Memory, call.Stop);
                }
            },
            input => consume(header, input),
            forwardsFailure: true
        );
    }

    private static string DescribeSkipped(string name) =>
        name == HomePath.MarkerName
            ? $"{name} is pryvd's marker of a data folder, and was skipped."
            : $"{Visible.Sanitize(name)} is no ordinary file, and was skipped.";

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
    public static async Task ConnectAsync(Func<Stream, Task> produce, Func<Stream, Task> consume, bool forwardsFailure = false)
    {
        var pipe = new Pipe(PipeLimits);
        var consuming = ConsumeAsync();
        try
        {
            // Each write wakes the consumer, and an archive has two or three writes for each file.
            var output = new BufferedStream(pipe.Writer.AsStream(leaveOpen: true), ChunkBytes);
            await produce(output);
            await output.FlushAsync();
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

    /// <param name="command">For a node that cannot do the step itself.</param>
    private ProgramOrder OrderOf(string action, string folder, string name, string[] command) =>
        new()
        {
            Instance = service,
            Command = { command },
            User = user,
            Files = new FileOrder
            {
                Action = action,
                Folder = folder,
                Name = name,
            },
        };

    private async Task RunTarAsync(ProgramOrder order, Stream input, Stream output)
    {
        if (await RunAsync(order, input, output) is not 0 and var exitCode)
        {
            throw CliException.Failed(
                $"The copy ended with code {exitCode} in {Visible.Sanitize(order.Instance)}, so files may be missing."
            );
        }
    }

    private async Task<int> RunAsync(ProgramOrder order, Stream input, Stream output)
    {
        using var exec = new ExecClient(call) { Input = input, Output = output };
        return await exec.RunAsync(order, hasTerminal: false) switch
        {
            Refused => throw CliException.Failed(
                $"The files were not copied, for the reason that {Visible.Sanitize(order.Instance)} gives above."
            ),
            126 or 127 => throw CliException.Failed(
                $"'{order.Command[0]}' cannot be run in {Visible.Sanitize(order.Instance)}, and 'pryvd cp' needs it there.",
                "use another service that mounts the same volume"
            ),
            var exitCode => exitCode,
        };
    }
}
