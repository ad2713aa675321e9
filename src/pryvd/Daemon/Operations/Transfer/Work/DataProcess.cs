using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Reads or replaces whole folders for a <see cref="DataSession"/>. The guard starts it, because the daemon may not set all
/// modes.
/// </summary>
internal sealed class DataProcess(AgentPaths paths, InstanceId instance, TimeSpan pauseLimit, CancellationToken cancel)
{
    private const int BufferBytes = 64 << 10;

    private readonly string _home = paths.Home(instance);

    public static async Task<int> RunAsync(string[] arguments)
    {
        using var end = new CancellationTokenSource();
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            end.Cancel();
        });
        try
        {
            if (
                arguments is not [var action, var extent, var data, var name, var pauseMs, var argument, _, ..]
                || !InstanceId.TryParse(name, out var instance)
            )
            {
                throw new InvalidDataException($"'pryvd {DataSession.Verb}' has invalid arguments");
            }

            var pauseLimit = TimeSpan.FromMilliseconds(long.Parse(pauseMs, CultureInfo.InvariantCulture));
            await new DataProcess(new AgentPaths(data), instance, pauseLimit, end.Token).RunAsync(
                action,
                extent == DataSession.OnlyChanges,
                argument,
                arguments[6..]
            );
            return 0;
        }
        catch (Exception failure)
            when (failure
                    is IOException
                        or InvalidDataException
                        or UnauthorizedAccessException
                        or DriverException
                        or OperationCanceledException
            )
        {
            await Console.Error.WriteLineAsync(failure is EndOfStreamException ? "the data ended too early" : failure.Message);
            return 1;
        }
    }

    private static FileStream OpenInput() => new(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, BufferBytes);

    private static FileStream OpenOutput() => new(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, BufferBytes);

    private async Task RunAsync(string action, bool onlyChanges, string argument, string[] folders)
    {
        switch (action)
        {
            case "snapshot":
                await NewSnapshot(omitted: null).TakeAsync(argument, cancel);
                DurableFile.FlushAll(argument);
                break;
            case "list":
                List($"/{folders[0]}");
                break;
            case "pull":
                await PullAsync(folders, onlyChanges, snapshot: argument);
                break;
            default:
                Replace($"/{folders[0]}", onlyChanges, long.Parse(argument, CultureInfo.InvariantCulture));
                break;
        }
    }

    private HomeSnapshot NewSnapshot(ClientFiles? omitted) =>
        new(paths, instance, pauseLimit) { Advice = "Stopped services need no pause", Omitted = omitted };

    private void List(string homePath)
    {
        var listing = new LiveListing(_home, homePath);
        var files = listing.ReadAll(cancel);
        listing.Hashes.Save();
        using var output = OpenOutput();
        output.Write(FileListing.Format(files));
    }

    /// <param name="snapshot">The folder for a snapshot, or empty if nothing writes to the data.</param>
    private async Task PullAsync(string[] folders, bool onlyChanges, string snapshot)
    {
        await using var input = OpenInput();
        var client = new ClientFiles(_home, folders, onlyChanges ? FileListing.Read(input) : []);
        if (snapshot.Length > 0)
        {
            await NewSnapshot(client).TakeAsync(snapshot, [.. folders.Select(folder => folder.Split('/')[0]).Distinct()], cancel);
        }

        Pack(snapshot.Length > 0 ? snapshot : _home, folders, client);
        client.SaveHashes();
    }

    private void Pack(string root, string[] folders, ClientFiles client)
    {
        using var output = OpenOutput();
        List<string> skipped = [];
        var packer = new FolderPacker(output, container: null, path => skipped.Add(Path.GetFileName(path)));
        foreach (var (index, folder) in folders.Index())
        {
            var name = $"{index}";
            if (client.Unchanged.ContainsKey(name))
            {
                // The snapshot lacks this single file.
                continue;
            }

            using var pinned = PinnedPath.Open(root, folder) ?? throw new IOException($"{folder} does not exist");
            using var parent = DiskFolder.Open(Path.GetDirectoryName(pinned.Path)! + "/.");
            packer.Omits = (path, file, stat) => client.TryLeaveOut(index, path[name.Length..], file, stat);
            packer.Add(parent, CopyProcess.ToDiskName(HomePath.Split(folder)[^1]), name);
        }

        if (skipped.Count > 0)
        {
            Console.Error.WriteLine($"note: sockets, pipes and devices are not fetched: {JobMessages.Names(skipped)}.");
        }

        if (client.Unchanged.Count > 0)
        {
            packer.Add(FileListing.UnchangedEntry, FileListing.Format(client.Unchanged));
        }

        // A container that has started meanwhile may have changed the files.
        cancel.ThrowIfCancellationRequested();
        packer.Complete();
    }

    /// <param name="version">The project's version. Its bundle must not reach the new folder.</param>
    private void Replace(string homePath, bool onlyChanges, long version)
    {
        using var pinned = PinnedPath.Open(_home, homePath)
            ?? throw new IOException($"the folder around {homePath[1..]} does not exist yet; start its service once");
        var staging = HomeState.PathOf(_home, "incoming", homePath);
        using var stagingLock = Lock(staging);
        using var input = OpenInput();
        var partial = onlyChanges ? new PartialPush(_home, homePath, FileListing.Read(input)) : null;
        CopyStore.Delete(staging);
        try
        {
            Receive(input, staging, FileStat.FromPath(pinned.Path));
            MountTable.RequireNoMount(_home + homePath);
            var changed = partial is null ? "" : partial.Complete(staging, cancel);
            var old = FileStat.FromPath(pinned.Path);
            var next = changed is "" ? CheckRoot($"{staging}/{BundleSpec.RootEntry}", old, homePath) : old;
            var record = new FolderRecord(_home, homePath, next is { IsFile: true });
            record.BelongTo(instance.Component, version);
            record.State = record.State with { Version = version, IsComplete = true };
            DurableFile.FlushAll(staging);
            cancel.ThrowIfCancellationRequested();
            record.SaveState();
            if (changed is not null)
            {
                using var received = PinnedPath.Open(staging, BundleSpec.RootEntry + changed) ?? throw LiveFile.Replaced(changed);
                using var live = PinnedPath.Open(_home, homePath + changed) ?? throw LiveFile.Replaced(changed);
                LiveFile.Exchange(received.Path, live.Path);
            }

            partial?.SetMetadata();
            DurableFile.FlushAll(staging);
        }
        finally
        {
            CopyStore.Delete(staging);
        }

        partial?.SaveHashes(cancel);
    }

    /// <summary>Checks the folder or file that replaces the live one. Without a mode, it gets that of the live one.</summary>
    private static FileStat CheckRoot(string path, FileStat? old, string homePath)
    {
        var received = FileStat.FromPath(path);
        if (received is not ({ IsFolder: true } or { IsFile: true }) || (old is not null && old.IsFolder != received.IsFolder))
        {
            throw new IOException($"{homePath[1..]} is a folder on one side, and a file or a link on the other");
        }

        if (old is not null && received.Mode == UnixFileMode.None)
        {
            File.SetUnixFileMode(path, old.Mode);
        }

        return received;
    }

    private static LockFile Lock(string staging)
    {
        Directory.CreateDirectory(
            Path.GetDirectoryName(staging)!,
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        return LockFile.TryAcquire($"{staging}.lock", out _) ?? throw new IOException("another push to this folder is running");
    }

    /// <param name="old">The present folder, whose owner gets the files that have none.</param>
    private void Receive(Stream input, string staging, FileStat? old)
    {
        Directory.CreateDirectory(staging);
        if (old is not null)
        {
            new UserAccount("", old.Owner, old.Group).Chown(staging, recursive: false);
        }

        using var freeSpace = new FreeSpaceGuard(staging, cancel);
        using var root = DiskFolder.Open(staging);
        try
        {
            new FolderUnpacker(root, container: null, Console.Error) { KeepsOwners = true, Cancel = freeSpace.Token }.Run(input);
        }
        catch (OperationCanceledException) when (freeSpace.AbortReason is { } full)
        {
            throw new IOException(full);
        }
    }
}
