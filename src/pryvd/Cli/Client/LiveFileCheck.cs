using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>Stops the deploy of a compose project that would replace files which its programs have changed.</summary>
internal sealed class LiveFileCheck(Call call, ComponentFiles files)
{
    private const int MaxFilesPerCall = 5_000;

    /// <summary>A one-off container sends its files even if the deployed services have the same ones.</summary>
    public bool IsOneOff { get; init; }

    /// <param name="replacesSent">Whether a local edit wins in a file that an earlier deploy has sent.</param>
    /// <exception cref="CliException">Both sides have changed a file.</exception>
    public async Task RequireAsync(bool replacesSent)
    {
        if (files.Secrets.Project is not { Existing.Versions: [_, ..] } project)
        {
            return;
        }

        var kept = files.Files.SelectMany(file => file.KeptServices).ToList();
        var conflicts = new List<Conflict>();
        foreach (
            var folder in project
                .Imported.Folders.Where(item => item.IsPath && !kept.Contains(item.Part))
                .DistinctBy(item => item.Home)
        )
        {
            var path = Path.GetFullPath(Path.Combine(project.Imported.Record.Folder, folder.Source));
            if (files.Bundles.FirstOrDefault(bundle => Path.GetRelativePath(path, bundle.Path) == ".") is { } bundle)
            {
                conflicts.AddRange(await CompareAsync(project, folder, bundle));
            }
        }

        var blocking = conflicts.FindAll(conflict => !conflict.WasSent || !replacesSent);
        if (blocking is [var first, ..])
        {
            var yes = blocking.TrueForAll(conflict => conflict.WasSent) ? ". --yes sends all of yours" : "";
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because these files have changed both here and in the cluster: {NamesOf(blocking)}",
                Visible.Sanitize(
                    $"'pryvd cp {project.Imported.Name}/{first.Folder.Part}:{first.Folder.Target}{first.Path} {first.Name}' takes "
                        + "the cluster's version of a file, and the same command with swapped paths sends yours. If the cluster "
                        + $"has deleted the file, delete yours or send it{yes}"
                )
            );
        }

        if (conflicts.Count > 0)
        {
            Report.Note(
                call.Terminal,
                $"your version replaces the changes that were made in the cluster to {NamesOf(conflicts)}. They are saved in "
                    + ".pryvd-files/.replaced in the project's data folder."
            );
        }
    }

    private static string NamesOf(List<Conflict> conflicts) =>
        Visible.Sanitize(Lines.Names(conflicts.ConvertAll(conflict => conflict.Name)));

    private async Task<List<Conflict>> CompareAsync(AppliedProject project, ImportedFolder folder, LocalBundle.Packed bundle)
    {
        var header = new CompareFilesRequest
        {
            Component = call.Qualify(project.Imported.Name),
            Folder = folder.Home,
            Sha256 = bundle.Sha256,
        };
        var deployed = project.Existing.Versions[0].Parts.Where(part => part.Folders.Values.Contains(folder.Home)).ToList();
        var isDeployed =
            deployed.Count > 0 && deployed.TrueForAll(part => part.Bundles.Any(item => item.Sha256 == bundle.Sha256));
        var conflicts = new List<Conflict>();
        try
        {
            var state = await SendAsync(header);
            if (!state.Differs)
            {
                return [];
            }

            if (state.Superseded && isDeployed && !IsOneOff)
            {
                var note =
                    $"{folder.Source} keeps the files that 'compose run' has sent, because yours have not changed since the last "
                    + $"deploy. 'pryvd compose run --no-deps --entrypoint true {folder.Part}' sends yours.";
                Report.Note(call.Terminal, Visible.Sanitize(note));
                return [];
            }

            foreach (var some in LocalBundle.FilesOf(bundle).Chunk(MaxFilesPerCall))
            {
                var reply = await SendAsync(new CompareFilesRequest(header) { Files = { some } });
                conflicts.AddRange(reply.Conflicts.Select(path => new Conflict(folder, path, WasSent: false)));
                conflicts.AddRange(reply.SentConflicts.Select(path => new Conflict(folder, path, WasSent: true)));
            }
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.Unimplemented or StatusCode.FailedPrecondition)
        {
            // A deploy may be the repair of an outage, and must also work during an upgrade.
            var reason =
                failure.StatusCode == StatusCode.Unimplemented ? "a node needs pryvd 0.9 for that" : failure.Status.Detail;
            if (!isDeployed)
            {
                Report.Note(call.Terminal, Visible.Sanitize($"{folder.Source} was not compared with its live files: {reason}."));
            }
        }

        return conflicts;
    }

    private Task<CompareFilesReply> SendAsync(CompareFilesRequest request) =>
        call.Once(options => call.Daemon.Data.CompareFilesAsync(request, options), Call.DefaultLongTimeout);

    private sealed record Conflict(ImportedFolder Folder, string Path, bool WasSent)
    {
        public string Name => Folder.Source + Path;
    }
}
