using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>A copy on this node as a folder of plain files that does not change, however the copy is stored.</summary>
internal sealed class OpenCopy(string folder, IDisposable? usage) : IDisposable
{
    public string Folder => folder;

    public static async Task<OpenCopy> OpenAsync(AgentContext context, DataCopy copy, CancellationToken cancel)
    {
        var path = $"{context.Self.Paths.Homes}/{copy.DataFolder}";
        if (copy is { Role: CopyRole.Standby, Tree: StandbyFolder.MirroredName })
        {
            return new OpenCopy(path, await context.Receiver.HoldAsync(copy.Instance!.Value, cancel));
        }

        if (copy.Role == CopyRole.History && SnapshotStorage.FindSnapshot(path) is { } snapshot)
        {
            return new OpenCopy(snapshot, usage: null);
        }

        if (copy.Role != CopyRole.History || MirroredHistory.PointOf(path) is not { } point)
        {
            return new OpenCopy(path, usage: null);
        }

        var instance = copy.Instance!.Value;
        var standby = new StandbyFolder(context.Self.Paths.Standby(instance));
        var former = FormerMirror
            .For(context.Self.Paths.Home(instance))
            .Find(one => FormerMirror.PointsOf(one.Tree).Contains(point));
        var exported = HistoryExports.FolderIn(former?.Path ?? standby.Work, point);
        return new OpenCopy(exported, await context.Receiver.Exports.UseAsync(exported, ExportAsync, cancel));

        async Task ExportAsync()
        {
            if (former is null)
            {
                using var hold = await context.Receiver.HoldAsync(instance, cancel);
                await MirroredHistory.ExportAsync(hold, point, exported, cancel);
            }
            else
            {
                await MirroredHistory.ExportAsync(context.Receiver, former, point, exported, cancel);
            }

            // A promotion changes the marker and the owners without an undo record.
            OwnershipMapper.Repeat(MirroredHistory.OwnersRecordOf(former?.Tree ?? standby.Mirrored), exported);
            HomeMarker.Read(path)?.Write(exported);
        }
    }

    /// <summary>Returns a command that reads a copy, which stays open until the command has ended.</summary>
    public static async Task<BoundedCommand> ReadAsync(
        AgentContext context,
        DataCopy copy,
        Func<string, BoundedCommand> buildCommand,
        CancellationToken cancel
    )
    {
        var open = await OpenAsync(context, copy, cancel);
        try
        {
            return buildCommand(open.Folder) with { Release = open.CloseAsync };
        }
        catch
        {
            open.Dispose();
            throw;
        }
    }

    /// <exception cref="IOException">The folder may have changed while it was read.</exception>
    public Task CheckAsync(CancellationToken cancel) => usage is StandbyHold hold ? hold.CheckAsync(cancel) : Task.CompletedTask;

    public void Dispose() => usage?.Dispose();

    private async Task<(int ExitCode, string LastWords)> CloseAsync()
    {
        using (this)
        {
            await CheckAsync(CancellationToken.None);
            return (0, "");
        }
    }
}
