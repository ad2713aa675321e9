using System.Formats.Tar;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Folders;

/// <summary>A mounted folder or written file of a deployed project, compared with its live data for one command.</summary>
internal sealed class OutgoingFolder(
    Call call,
    AppliedProject project,
    ImportedFolder folder,
    FetchRecord? record,
    BundlePacker packer
)
{
    private FolderStates? _states;
    private string _liveContent = "";

    public ImportedFolder Folder => folder;

    public string LocalPath { get; } =
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder.Source, project.Imported.Record.Folder));

    /// <summary>Null if the folder was not compared.</summary>
    public SendPlan? Plan { get; private set; }

    /// <summary>Why the folder could not be compared, or null.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>What the import must assume of the folder, or null for all local files.</summary>
    public LocalContent? Content { get; private set; }

    /// <summary>The bundle that belongs to <see cref="Content"/>, or null if there is none.</summary>
    public LocalBundle.Packed? Bundle { get; private set; }

    /// <summary>The bundle, or none, of each service that mounts the folder. A service that is not deployed has none.</summary>
    private List<BundleSpec?> Deployed =>
        [
            .. project
                .Imported.Folders.Where(mount => mount.Home == folder.Home)
                .Select(mount =>
                    project
                        .Existing.Versions[0]
                        .Parts.FirstOrDefault(part => part.Name == mount.Part)
                        ?.Bundles.FirstOrDefault(bundle => bundle.Mount == mount.Target)
                )
                .DistinctBy(bundle => bundle?.Sha256),
        ];

    private string Name => call.Qualify(project.Imported.Name);

    public async Task CompareAsync(ConflictChoice choice, LocalContent local)
    {
        var fetched = record?.Read(folder.Home) ?? [];
        var recorded = project.Imported.Record.Sources.GetValueOrDefault(folder.Source);
        var isDetached = !folder.IsFile && recorded is { IsDetached: true };
        if (local.Files == 0 || (fetched.Count == 0 && (isDetached || local.Obstacle.Length > 0)))
        {
            return;
        }

        try
        {
            var live = await LiveFolder.ReadAsync(call, Name, folder.Home);
            if (live.Exists && live.IsFile == folder.IsFile)
            {
                var files = LocalFile.Scan(LocalPath, LocalFile.HashesOf(call.Terminal, LocalPath));
                _states = new FolderStates(files, live.Sent, fetched);
                await DecideAsync(
                    live,
                    new SendPlan(_states, choice)
                    {
                        HasCompleteRecord = live.State.Complete,
                        MayBeOutdated = isDetached && !_states.IsPulled,
                    }
                );
            }
            else if (!live.State.HasInstance && project.Existing.Record.Sources.ContainsKey(folder.Source))
            {
                Obstacle = $"{Name} has no node";
            }
        }
        catch (RpcException failure)
            when (failure.StatusCode is StatusCode.FailedPrecondition or StatusCode.PermissionDenied or StatusCode.Unavailable)
        {
            // A deploy may be the repair of an outage.
            Obstacle = failure.Status.Detail;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Obstacle = failure.Message;
        }

        if (Obstacle is not null && fetched.Count > 0 && !folder.IsFile)
        {
            // A bundle of all files would bring back those that the cluster has deleted since they were fetched.
            KeepDeployed(new LocalContent(recorded?.Files ?? 0));
        }
    }

    /// <summary>Applies the edits, and records that the starting containers have nothing left to do.</summary>
    public async Task SendAsync()
    {
        if (Plan is null)
        {
            return;
        }

        await ApplyAsync(Plan.Edits);
        var id = FetchRecord.NewId();
        var yielded = Plan.Yielded.Select(path => (path, (FetchedFile?)new FetchedFile(_states!.Describe(path).Local, id)));
        if (_states!.After(Plan.Edits).Concat(yielded).ToList() is [_, ..] changes)
        {
            (record ?? await FetchRecord.ForAsync(call, project.Imported.Record.Folder, Name)).Update(folder.Home, changes);
        }
    }

    private async Task ApplyAsync(List<FileEdit> edits)
    {
        var order = new DataOrder
        {
            Action = "send",
            Folders = { folder.Home },
            Version = project.Existing.Version,
            Content = Bundle?.Sha256 ?? "",
        };
        if (
            edits.Count == 0
            && !folder.IsFile
            && order.Content == _liveContent
            && Deployed.TrueForAll(bundle => bundle?.Sha256 == Bundle?.Sha256)
        )
        {
            return;
        }

        var exitCode = 0;
        await FileTransfer.ConnectAsync(
            output => Task.Run(() => Pack(edits, output)),
            async input => exitCode = await LiveFolder.RunAsync(call, Name, order, input, Stream.Null)
        );
        if (exitCode != 0)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was sent to {folder.Source}, and the project was not changed.",
                "run the command again; if a file is in the way of a folder, move one of them"
            );
        }
    }

    private async Task DecideAsync(LiveFolder live, SendPlan plan)
    {
        var states = _states!;
        var changed = states
            .Paths.Where(path => (folder.IsFile || path.Length > 0) && states.Describe(path).IsChangedLocally)
            .ToList();
        var found = await live.ReadAsync(changed);
        var sqlite = changed
            .SelectMany(DatabasePaths.SqliteCandidatesOf)
            .Distinct()
            .Where(path => states.Local.GetValueOrDefault(path)?.IsSqlite() == true);
        plan.Decide(found, new DatabasePaths(states.Paths, sqlite.Concat(live.Databases)));
        (Plan, _liveContent) = (plan, live.State.Content);
        if (folder.IsFile)
        {
            var isUnsent = !plan.Changes.Any() && states.Describe("").Local != states.SentOf("").Fingerprint;
            Content = isUnsent ? new LocalContent(1) { KeepsSeed = true } : null;
            return;
        }

        var (included, kept) = plan.Bundle();
        var content = LocalBundle.Inspect(included.Select(path => (path, states.Local[path].Entry)));
        Content = content with
        {
            Files = content.Files + kept.Count,
            DatabaseFile = "",
            Deletions = plan.Changes.Count(edit => edit is { After: MountedFile.Absent, Before: not MountedFile.Folder }),
            HasBundle = content.Files + kept.Count > 0,
        };
        if (Content.Obstacle.Length > 0)
        {
            plan.Edits.Clear();
            return;
        }

        var deployed = Deployed;
        if (Content.HasBundle && !plan.Changes.Any() && deployed is [{ HasBase: false } whole] && whole.Sha256 == _liveContent)
        {
            // The files are packed only if the cluster has lost their bundle.
            var selection = new LocalBundle.Selection(included, kept, Hidden: []);
            Bundle = new LocalBundle.Packed(whole.Sha256, whole.Size, () => LocalBundle.Pack(LocalPath, selection));
            return;
        }

        var files = states.Local.Where(file => file.Key.Length == 0 || included.Contains(file.Key)).ToDictionary();
        Bundle = Content.HasBundle
            ? await packer.PackAsync(LocalPath, files, kept, hidden: [], deployed.OfType<BundleSpec>())
            : null;

        // Another bundle would restart the services for nothing, unless it has the files that a one-off container has sent, or
        // replaces a layer that the cluster may have lost.
        var mayBeLost = deployed is [{ HasBase: true } layer] && await packer.FindIndexAsync(layer) is null;
        if (!plan.Changes.Any() && Bundle?.Sha256 != _liveContent && deployed.Count == 1 && !mayBeLost)
        {
            KeepDeployed(Content);
        }
    }

    private void KeepDeployed(LocalContent content)
    {
        Bundle = Deployed is [{ } deployed] ? LocalBundle.Packed.From(deployed) : null;
        Content = content with { HasBundle = Bundle is not null, SecretFiles = [] };
    }

    private void Pack(List<FileEdit> edits, Stream output)
    {
        var archive = new TarOutput(output);
        var list = FileEdit.Format(edits);
        archive.Add(new GnuTarEntry(TarEntryType.RegularFile, FileEdit.ListEntry), new MemoryStream(list), list.Length);
        foreach (
            var (index, edit) in edits
                .Index()
                .Where(item => item.Item.After != item.Item.Before && item.Item.After != MountedFile.Absent)
        )
        {
            var file = _states!.Local[edit.Path];
            LocalBundle.Add(archive, LocalBundle.EntryOf($"{index}", file.Entry), file.Entry);
        }

        archive.Complete();
    }
}
