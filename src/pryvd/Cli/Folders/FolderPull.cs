using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>Fetches folders and volumes as they were at one moment, and merges them into local folders.</summary>
internal sealed class FolderPull(LocalProject project, ExistingProject existing, ConflictChoice choice, bool isDryRun)
{
    private Call Call => project.Call;

    /// <param name="names">None for all writable folders in the project's folder.</param>
    public async Task RunAsync(IReadOnlyList<string> names, string? destination)
    {
        var sources = new List<Source>();
        foreach (
            var target in names.Count > 0
                ? names.Select(name => DataTarget.Find(project, existing, name)).Distinct()
                : MountedFolders()
        )
        {
            var (path, live) = (
                target.LocalPathOf(destination, "--to"),
                await target.ReadAsync(project, existing, measures: true)
            );
            if (live.Exists)
            {
                var record = await target.RecordAsync(project, path);
                sources.Add(new Source(target, path, live, record, LocalFile.HashesOf(Call.Terminal, path)));
            }
            else if (names.Count > 0)
            {
                throw new CliException(ExitCode.NotFound, $"{project.Name} has no data in {target.Name} yet.");
            }
        }

        sources.RemoveAll(inner => sources.Exists(outer => IsWithin(inner, outer)));
        var results = sources.Count > 0 ? await FetchAsync(sources) : [];
        Call.Output.Print(
            new JsonObject { ["folders"] = JsonText.Array(results, result => result.Json), ["dry_run"] = isDryRun },
            [
                .. results
                    .Select(result => Visible.Sanitize(result.Line))
                    .DefaultIfEmpty($"{project.Name} has no mounted folder with data."),
            ]
        );
    }

    private static bool IsWithin(Source inner, Source outer) =>
        inner.Target.Folder.StartsWith($"{outer.Target.Folder}/", StringComparison.Ordinal)
        && inner.Path.StartsWith(outer.Path + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    private List<DataTarget> MountedFolders()
    {
        bool IsIn(ComponentSpec version, DataTarget target) =>
            version.Parts.Any(part => part.Folders.Values.Contains(target.Folder));

        // A folder that no version has mounted belongs to a one-off container.
        var used = DataTarget
            .All(project, existing)
            .Where(target => IsIn(existing.Versions[0], target) || !existing.Versions.Any(version => IsIn(version, target)))
            .ToLookup(target => target.Name.StartsWith('.') && target.DatabaseIn(existing) is null);
        if (used[false].Any())
        {
            Report.Note(
                Call.Terminal,
                $"these are not fetched: {string.Join(", ", used[false].Select(target => target.Name))}. 'pryvd data pull NAME --to DIR' fetches one."
            );
        }

        return [.. used[true]];
    }

    private async Task<List<(JsonNode Json, string Line)>> FetchAsync(List<Source> sources)
    {
        // The files are renamed into place, so they wait on the same disk if possible.
        var first = sources[0];
        var parent = Directory.Exists(first.Path) ? first.Path : Path.GetDirectoryName(first.Path)!;
        var staging = Directory
            .CreateDirectory(Path.Combine(parent, LocalBundle.StagingPrefix + Path.GetRandomFileName()))
            .FullName;
        try
        {
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(staging, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            }

            var download = new FolderDownload(Path.Combine(staging, "new"), sources.ConvertAll(source => source.Scan()));
            await DownloadAsync(sources, download);
            var merges = sources
                .Select((source, index) => Prepare(source, download.FolderAt(index), download.HasContent))
                .ToList();
            RequireNoConflict(merges);
            foreach (var merge in merges.Where(_ => !isDryRun))
            {
                merge.Source.Record.Update(merge.Source.Target.Folder, merge.Folder.Apply(merge.Plan));
            }

            return merges.ConvertAll(Describe);
        }
        finally
        {
            FileArchive.DeleteStaging(staging);
        }
    }

    private async Task DownloadAsync(List<Source> sources, FolderDownload download)
    {
        var archive = new FileArchive(
            name => Report.Note(Call.Terminal, $"{name} is no ordinary file, and was skipped."),
            Call.Stop
        );
        var order = new DataOrder
        {
            Action = "pull",
            Folders = { sources.Select(source => source.Target.Folder) },
            OnlyChanges = sources.TrueForAll(source => source.Live.State.ListsFiles),
        };
        using var known = new MemoryStream(order.OnlyChanges ? download.FormatKnown() : []);
        await using var progress = new TransferProgress(Call, sources.Sum(source => source.Live.State.Bytes), () =>
            archive.Position
        );
        await FileTransfer.ConnectAsync(
            async output =>
            {
                if (await LiveFolder.RunAsync(Call, project.Name, order, known, output) != 0)
                {
                    throw CliException.Failed("Nothing was fetched, for the reason above.");
                }
            },
            input => download.ExtractAsync(archive, input),
            forwardsFailure: true
        );
    }

    /// <param name="rescans">Whether the download may have taken so long that the user has edited a file meanwhile.</param>
    private Merge Prepare(Source source, DownloadedFolder download, bool rescans)
    {
        if (
            !download.Metadata.ContainsKey("")
            || new FileInfo(download.Path).LinkTarget is not null
            || (Path.Exists(source.Path) && Directory.Exists(source.Path) != Directory.Exists(download.Path))
        )
        {
            throw new IOException($"{source.Target.Name} is a folder on one side, and a file or a link on the other");
        }

        var (fetched, isOwn) = (source.Record.Read(source.Target.Folder), source.Path == source.Target.OwnPath);
        var states = new FolderStates(rescans ? source.Scan() : download.Known, isOwn ? source.Live.Sent : [], fetched);
        var plan = new PullPlan(states, choice) { MayBeOutdated = isOwn && source.Target.IsDetached && !states.IsPulled };
        var folder = new IncomingFolder(source.Path, download, states, source.Hashes);
        folder.Decide(plan);
        return new Merge(source, folder, plan);
    }

    private static void RequireNoConflict(List<Merge> merges)
    {
        if (merges.SelectMany(merge => merge.Names(merge.Plan.Conflicts)).ToList() is [_, ..] conflicts)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because these files have changed both here and in the cluster: {Visible.Sanitize(Lines.Names(conflicts))}",
                "--prefer cluster replaces yours, and --prefer local keeps them for the next deploy"
            );
        }
    }

    private (JsonNode, string) Describe(Merge merge)
    {
        var files = merge
            .Plan.Taken.Where(path => merge.Folder.LiveOf(path) != MountedFile.Folder)
            .ToLookup(path => merge.Folder.LiveOf(path) == MountedFile.Absent);
        var (fetched, deleted, kept) = (
            merge.Names(files[false]),
            merge.Names(files[true]),
            merge.Names(merge.Plan.Kept.Concat(merge.Plan.Overruled))
        );
        var json = new JsonObject
        {
            ["name"] = merge.Source.Target.Name,
            ["path"] = merge.Source.Path,
            ["fetched"] = fetched.Count,
            ["deleted"] = deleted.Count,
            ["kept"] = JsonText.Array(kept, name => (JsonNode)name),
        };
        (string Verb, List<string> Names)[] outcomes =
        [
            (isDryRun ? "would fetch" : "fetched", fetched),
            (isDryRun ? "would delete" : "deleted", deleted),
            ("your changes stay in", kept),
        ];
        var parts = outcomes.Where(item => item.Names.Count > 0).Select(item => $"{item.Verb} {Lines.Names(item.Names)}");
        return (json, $"{merge.Source.Target.Name}: {string.Join("; ", parts.DefaultIfEmpty("up to date"))}.");
    }

    private sealed record Source(DataTarget Target, string Path, LiveFolder Live, FetchRecord Record, FileHashes Hashes)
    {
        public Dictionary<string, LocalFile> Scan() => LocalFile.Scan(Path, Hashes);
    }

    private sealed record Merge(Source Source, IncomingFolder Folder, PullPlan Plan)
    {
        public List<string> Names(IEnumerable<string> paths) =>
            [.. paths.Select(path => (Source.Path == Source.Target.OwnPath ? Source.Target.Name : Source.Path) + path)];
    }
}
