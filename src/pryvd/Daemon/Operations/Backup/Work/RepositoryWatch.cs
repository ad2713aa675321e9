using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs a <see cref="RepositoryCheck"/> regularly. A folder is watched without restic, and is checked as soon as a backup leaves it.
/// </summary>
internal sealed class RepositoryWatch(AgentContext context, BackupProcessRunner backups)
{
    /// <summary>Providers bill each listing.</summary>
    private static readonly TimeSpan ListInterval = TimeSpan.FromMinutes(20);

    private long _listedAt = context.Session.Clock.GetTimestamp();
    private HashSet<string> _files = [];

    public PeriodicTask Periodic =>
        new("checking the backup repository", TimeSpan.FromSeconds(5), RunAsync) { DelaysFirstRun = true };

    private async Task RunAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        var location = BackupSettings.From(state.Vars).To;
        var isResponsible = context.Session.Leads || BackupSettings.NodeOf(location) == context.Self.Name;
        if (location.Length == 0 || !isResponsible || !BackupCorrections.AreAllowed(state))
        {
            return;
        }

        try
        {
            var folder = location.StartsWith('/') ? location : BackupLocations.FolderOn(location, context.Self.Name);
            var (before, files) = (_files, folder is null ? [] : await Task.Run(() => FilesIn(folder), cancel).WaitAsync(cancel));
            _files = files;
            if (before.IsSubsetOf(files) && context.Session.Clock.GetElapsedTime(_listedAt) < ListInterval)
            {
                return;
            }

            _listedAt = context.Session.Clock.GetTimestamp();
            var catalog = new BackupCatalog(await backups.OpenForDaemonAsync(cancel));
            await new RepositoryCheck(context.Session, context.Leader).ListAsync(state, catalog, cancel);
        }
        catch (Exception failure) when (failure is ResticException or WorkException or RpcException)
        {
            // The next backup fails for the same reason, and raises the alert.
            context.Session.Context.Logger.LogWarning("The backup repository was not checked: {Reason}", failure.Message);
        }
    }

    private static HashSet<string> FilesIn(string folder)
    {
        try
        {
            // Restic gives a file a temporary suffix while it writes it.
            var snapshots = Directory
                .GetFiles($"{folder}/snapshots")
                .Where(path => Path.GetFileName(path).All(char.IsAsciiHexDigit));
            return [.. Directory.GetFiles(folder, "config"), .. snapshots];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
