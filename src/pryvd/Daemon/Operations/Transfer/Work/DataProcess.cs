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
                arguments is not [var action, var data, var name, var pauseMs, var argument, _, ..]
                || !InstanceId.TryParse(name, out var instance)
            )
            {
                throw new InvalidDataException($"'pryvd {DataSession.Verb}' has invalid arguments");
            }

            var pauseLimit = TimeSpan.FromMilliseconds(long.Parse(pauseMs, CultureInfo.InvariantCulture));
            await new DataProcess(new AgentPaths(data), instance, pauseLimit, end.Token).RunAsync(
                action,
                argument,
                arguments[5..]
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

    private async Task RunAsync(string action, string argument, string[] folders)
    {
        var snapshot = new HomeSnapshot(paths, instance, pauseLimit) { Advice = "Stopped services need no pause" };
        switch (action)
        {
            case "snapshot":
                await snapshot.TakeAsync(argument, cancel);
                DurableFile.FlushAll(argument);
                break;
            case "pull" when argument.Length > 0:
                await snapshot.TakeAsync(argument, [.. folders.Select(folder => folder.Split('/')[0]).Distinct()], cancel);
                Pack(argument, folders);
                break;
            case "pull":
                Pack(_home, folders);
                break;
            default:
                Replace($"/{folders[0]}", long.Parse(argument, CultureInfo.InvariantCulture));
                break;
        }
    }

    private void Pack(string root, string[] folders)
    {
        using var output = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, BufferBytes);
        var packer = new FolderPacker(output, container: null, Console.Error);
        foreach (var (index, folder) in folders.Index())
        {
            using var pinned = PinnedPath.Open(root, folder) ?? throw new IOException($"{folder} does not exist");
            using var parent = DiskFolder.Open(Path.GetDirectoryName(pinned.Path)! + "/.");
            packer.Add(parent, CopyProcess.ToDiskName(HomePath.Split(folder)[^1]), $"{index}");
        }

        // A container that has started meanwhile may have changed the files.
        cancel.ThrowIfCancellationRequested();
        packer.Complete();
    }

    /// <param name="version">The project's version. Its bundle must not reach the new folder.</param>
    private void Replace(string homePath, long version)
    {
        using var pinned = PinnedPath.Open(_home, homePath)
            ?? throw new IOException($"the folder around {homePath[1..]} does not exist yet; start its service once");
        var staging = HomeState.PathOf(_home, "incoming", homePath);
        using var stagingLock = Lock(staging);
        CopyStore.Delete(staging);
        try
        {
            Receive(staging, FileStat.FromPath(pinned.Path));
            var next = $"{staging}/{BundleSpec.RootEntry}";
            var (old, received) = (FileStat.FromPath(pinned.Path), FileStat.FromPath(next));
            if (
                received is not ({ IsFolder: true } or { IsFile: true })
                || (old is not null && old.IsFolder != received.IsFolder)
            )
            {
                throw new IOException($"{homePath[1..]} is a folder on one side, and a file or a link on the other");
            }

            if (old is not null && received.Mode == UnixFileMode.None)
            {
                File.SetUnixFileMode(next, old.Mode);
            }

            MountTable.RequireNoMount(_home + homePath);
            var record = new FolderRecord(_home, homePath, received.IsFile);
            record.BelongTo(instance.Component, version);
            record.State = record.State with { Version = version, IsComplete = true };
            DurableFile.FlushAll(staging);
            cancel.ThrowIfCancellationRequested();
            record.SaveState();
            LiveFile.Exchange(next, pinned.Path);
            DurableFile.FlushAll(staging);
        }
        finally
        {
            CopyStore.Delete(staging);
        }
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
    private void Receive(string staging, FileStat? old)
    {
        Directory.CreateDirectory(staging);
        if (old is not null)
        {
            new UserAccount("", old.Owner, old.Group).Chown(staging, recursive: false);
        }

        using var freeSpace = new FreeSpaceGuard(staging, cancel);
        using var input = new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, BufferBytes);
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
