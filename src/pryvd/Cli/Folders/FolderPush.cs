using System.Formats.Tar;
using System.Text;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Folders;

/// <summary>Replaces or empties a folder or a volume in a project's data, while the services that use it are stopped.</summary>
internal sealed class FolderPush(LocalProject project, ExistingProject existing, DataTarget target)
{
    private long _sentBytes;

    public bool Yes { get; init; }

    public bool IsDryRun { get; init; }

    public bool SkipsRestorePoint { get; init; }

    private Call Call => project.Call;

    /// <param name="source">The local folder or file, or null to empty the live one.</param>
    public async Task RunAsync(string? source)
    {
        var live = await target.ReadAsync(project, existing, measures: true);
        var record = source is null ? null : await target.RecordAsync(project, source);
        var fetched = record?.Read(target.Folder) ?? [];
        var local = source is null ? [] : LocalFile.Scan(source, LocalFile.HashesOf(Call.Terminal, source));
        var states = new FolderStates(local, live.Sent, fetched);
        if (source is not null && states.IsEmpty)
        {
            throw CliException.Failed(
                $"Nothing was changed, because {source} is missing or has no files.",
                $"to delete the live data of {target.Name}, add --empty"
            );
        }

        if (source is null && !live.Exists)
        {
            throw new CliException(ExitCode.NotFound, $"{project.Name} has no data in {target.Name} yet.");
        }

        var current = (await project.RequireDeployedAsync()).Component;
        var running = RunningUsers(current);
        var (files, bytes) = (
            states.Local.Values.Count(file => file.Fingerprint != MountedFile.Folder),
            states.Local.Values.Sum(file => file.Bytes)
        );
        var json = new JsonObject
        {
            ["name"] = target.Name,
            ["files"] = files,
            ["bytes"] = bytes,
            ["stopped"] = JsonText.Array(running, name => (JsonNode)name),
            ["dry_run"] = IsDryRun,
        };
        var preview = Visible.Sanitize(
            $"The live data of {target.Name} in {project.Name} ({Quantities.FormatApproximateSize(live.State.Bytes)}) will be "
                + (
                    source is null
                        ? "deleted."
                        : $"replaced with {source} ({files} {(files == 1 ? "file" : "files")}, {Quantities.FormatApproximateSize(bytes)})."
                )
                + (running.Count > 0 ? $" Stopped meanwhile: {string.Join(", ", running)}." : "")
                + (SkipsRestorePoint ? " No restore point is kept." : " A restore point is kept for a day.")
        );
        if (IsDryRun)
        {
            Call.Output.Print(json, preview);
            return;
        }

        await Question.Confirm(Call, Yes, preview);
        if (Yes)
        {
            Report.Note(Call.Terminal, preview);
        }

        var restorePoint = await WhileStoppedAsync(running, async () =>
        {
            var id = await UploadAsync(states, live);
            record?.Update(target.Folder, RecordOf(states));
            return id;
        });
        json["restore_point"] = restorePoint.Length > 0 ? restorePoint : null;
        Call.Output.Print(json, $"{Visible.Sanitize(target.Name)} is {(source is null ? "empty" : "replaced")}.");
        if (running.Count > 0)
        {
            await project.Services.WaitStartedAsync(running, new Dictionary<string, long>());
        }
    }

    private static IEnumerable<(string, FetchedFile?)> RecordOf(FolderStates states)
    {
        var id = FetchRecord.NewId();
        foreach (var path in states.Paths)
        {
            var (local, known) = (states.Local.GetValueOrDefault(path), states.Fetched.GetValueOrDefault(path));
            var state = new FetchedFile(local?.Fingerprint ?? MountedFile.Absent, id)
            {
                IsFromCheckout = known?.IsFromCheckout ?? true,
                User = known?.User,
                Group = known?.Group,
            };
            yield return (path, local is null && states.SentOf(path).Fingerprint == MountedFile.Absent ? null : state);
        }
    }

    /// <summary>Root's files have their real owners. Those of any other user say nothing, so the fetched owner counts.</summary>
    private static (int User, int Group)? OwnerOf(FileSystemInfo file, FetchedFile? fetched)
    {
        if (
            OperatingSystem.IsLinux()
            && FileStat.FromPath(file.FullName) is { } stat
            && (Environment.IsPrivilegedProcess || stat.Owner != Libc.EffectiveUser())
        )
        {
            return ((int)stat.Owner, (int)stat.Group);
        }

        return fetched is { User: { } user, Group: { } group } ? (user, group) : null;
    }

    private static DateTimeOffset TimeOf(FileSystemInfo file) =>
        file.LastWriteTimeUtc > DateTime.UnixEpoch ? file.LastWriteTimeUtc : DateTime.UnixEpoch;

    private static UnixFileMode ModeOf(FileSystemInfo file) =>
        OperatingSystem.IsWindows() || file.LinkTarget is not null ? LocalBundle.ModeOf(file) : file.UnixFileMode;

    /// <summary>Returns the live paths as they must be afterwards. A path without an owner gets that of its folder.</summary>
    /// <param name="replaced">The live folder itself.</param>
    private static Dictionary<string, ListedFile> Describe(FolderStates states, ListedFile? replaced)
    {
        var wanted = new Dictionary<string, ListedFile>(StringComparer.Ordinal);
        foreach (var (path, file) in states.Local.OrderBy(item => item.Key, StringComparer.Ordinal))
        {
            var owner = OwnerOf(file.Entry, states.Fetched.GetValueOrDefault(path));
            var folder = path.Length == 0 ? replaced : wanted[FileListing.ParentOf(path)];
            wanted[TarOutput.RequireText(path)] = new ListedFile(file.Fingerprint)
            {
                Mode = ModeOf(file.Entry),
                User = (uint?)owner?.User ?? folder?.User ?? 0,
                Group = (uint?)owner?.Group ?? folder?.Group ?? 0,
                WrittenSeconds = TimeOf(file.Entry).ToUnixTimeSeconds(),
            };
        }

        return wanted;
    }

    /// <summary>Returns what the node needs to build the changed tree: the folders above it, and all but its unchanged files.</summary>
    private static List<string> FindMissing(Dictionary<string, ListedFile> wanted, Dictionary<string, ListedFile> present)
    {
        bool IsPresent(string path) =>
            MountedFile.IsFile(wanted[path].Fingerprint)
            && wanted[path].Fingerprint == present.GetValueOrDefault(path)?.Fingerprint;
        return FileListing.FindChangedTree(wanted, present) is { } top
            ?
            [
                .. wanted.Keys.Where(path =>
                    FileListing.IsWithin(top, path) || (FileListing.IsWithin(path, top) && !IsPresent(path))
                ),
            ]
            : [];
    }

    private List<string> RunningUsers(Pryv.V1.Component current)
    {
        var users = existing
            .Versions[0]
            .Parts.Where(part => HomePath.IsUsedBy(part, target.Folder))
            .Select(part => part.Name)
            .Except(current.StoppedServices);
        return
        [
            .. ProjectServices
                .ContainersOf(current, current.Stopped ? [] : users)
                .Where(item => !ProjectServices.HasExited(item.Container) || item.Instance.NextRunMs > 0)
                .Select(item => item.Service)
                .Distinct(),
        ];
    }

    /// <summary>Starts the services again whatever happens, because their data is either the old or the new one.</summary>
    private async Task<string> WhileStoppedAsync(List<string> services, Func<Task<string>> work)
    {
        if (services.Count == 0)
        {
            return await work();
        }

        try
        {
            await project.Services.ChangeAsync(new ServiceChange { Stop = { services } });
            await project.Services.WaitStoppedAsync(services);
            return await work();
        }
        finally
        {
            using var call = Call.Uncancellable();
            await new ProjectServices(call, project.Name).ChangeAsync(new ServiceChange { Start = { services } });
        }
    }

    /// <returns>The id of the restore point.</returns>
    private async Task<string> UploadAsync(FolderStates states, LiveFolder live)
    {
        var present = states.Local.Count > 0 ? await live.ListAsync() : null;
        var isSameKind =
            present?.GetValueOrDefault("")?.Fingerprint is { } kind
            && MountedFile.IsFile(kind) == MountedFile.IsFile(states.Local[""].Fingerprint);
        var wanted = Describe(states, present?.GetValueOrDefault(""));
        var sent = isSameKind ? FindMissing(wanted, present!) : [.. wanted.Keys];
        var order = new DataOrder
        {
            Action = "push",
            Folders = { target.Folder },
            SkipsRestorePoint = SkipsRestorePoint,
            OnlyChanges = isSameKind,
        };
        using var answer = new MemoryStream();
        await using (new TransferProgress(Call, sent.Sum(path => states.Local[path].Bytes), () => _sentBytes))
        {
            await FileTransfer.ConnectAsync(
                output =>
                    Task.Run(() =>
                    {
                        output.Write(order.OnlyChanges ? FileListing.Format(wanted) : []);
                        Pack(states, sent, live.IsFile, output);
                    }),
                async input =>
                {
                    if (await LiveFolder.RunAsync(Call, project.Name, order, input, answer) != 0)
                    {
                        throw CliException.Failed($"{target.Name} was not replaced, for the reason above.");
                    }
                }
            );
        }

        var id = Encoding.UTF8.GetString(answer.ToArray());
        if (id.Length > 0)
        {
            Report.Note(
                Call.Terminal,
                $"for a day, '{Suggestion.RestoreCopy.For(id)}' returns all data of {project.Name} to the moment before."
            );
        }

        return id;
    }

    private void Pack(FolderStates states, List<string> paths, bool isFile, Stream output)
    {
        var archive = new TarOutput(output);
        if (states.Local.Count == 0)
        {
            // Without a mode, the entry gets that of the one that it replaces.
            archive.Add(
                new GnuTarEntry(isFile ? TarEntryType.RegularFile : TarEntryType.Directory, BundleSpec.RootEntry)
                {
                    UserName = TarOutput.InheritedOwner,
                    Mode = UnixFileMode.None,
                }
            );
        }

        foreach (var path in paths.Order(StringComparer.Ordinal))
        {
            Call.Stop.ThrowIfCancellationRequested();
            var file = states.Local[path];
            var entry = LocalBundle.EntryOf(BundleSpec.RootEntry + path, file.Entry);
            (entry.ModificationTime, entry.Mode) = (TimeOf(file.Entry), ModeOf(file.Entry));
            if (OwnerOf(file.Entry, states.Fetched.GetValueOrDefault(path)) is var (user, group))
            {
                (entry.Uid, entry.Gid) = (user, group);
            }
            else
            {
                entry.UserName = TarOutput.InheritedOwner;
            }

            LocalBundle.Add(archive, entry, file.Entry);
            _sentBytes += file.Bytes;
        }

        archive.Complete();
    }
}
