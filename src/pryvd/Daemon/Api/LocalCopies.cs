using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Lists and deletes the copies of instance data on this node, for the local API and for peers.</summary>
internal static class LocalCopies
{
    /// <summary>Time limit for measuring the size of data copies. Unmeasured copies are listed without a size.</summary>
    public static readonly TimeSpan MeasureTimeout = TimeSpan.FromSeconds(4);

    private const int MaxParallelMeasurements = 4;

    /// <param name="component">Empty for all components.</param>
    /// <exception cref="RpcException">The folders cannot be read.</exception>
    public static async Task<IReadOnlyList<DataCopy>> ListAsync(
        ClusterSession session,
        string component,
        bool measure,
        CancellationToken cancel
    )
    {
        var catalog = CopyCatalog.Create(session);
        var scanned = await Task.Run(() => Scan(session), cancel);
        var members = Target.Resolve(session.Store.Read().State.Running, component)?.Members ?? [];
        var names = members.Select(member => member.Name).Append(component).ToHashSet(StringComparer.Ordinal);
        var copies = scanned.Where(copy => component.Length == 0 || names.Contains(copy.Component)).ToArray();
        if (measure)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            timeout.CancelAfter(MeasureTimeout);
            var options = new ParallelOptions { MaxDegreeOfParallelism = MaxParallelMeasurements };
            await Parallel.ForAsync(0, copies.Length, options, async (index, _) =>
                copies[index] = await catalog.MeasureAsync(copies[index], session.Time.NowMs, timeout.Token)
            );
        }

        return copies;
    }

    /// <summary>Deletes a data copy after verifying in the current cluster state that the copy is unused.</summary>
    /// <exception cref="RpcException">The copy does not exist, is in use, or cannot be deleted.</exception>
    public static async Task DeleteAsync(ClusterSession session, string id, ServerCallContext context)
    {
        await Reads.ConfirmAsync(session, context);
        var copy = Scan(session).FirstOrDefault(copy => copy.Id == id) ?? throw NotFound(id);
        RequireDeletable(copy, CopyPolicy.CheckDelete(session.Store.Read().State, copy, []), acceptLoss: true);
        try
        {
            var retention = new CopyRetention(CopyCatalog.Create(session));
            if (!await Task.Run(() => retention.Delete(copy), CancellationToken.None))
            {
                throw Errors.Conflict(
                    $"Copy {id} changed in the meantime, so it was not deleted. Check 'pryvd data list' and try again."
                );
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Errors.Conflict($"Cannot delete copy {id} on node {session.NodeName}: {failure.Message}");
        }

        session.Context.Logger.LogWarning("Deleted copy {Id} in homes/{Folder} at an operator's request", id, copy.DataFolder);
    }

    public static RpcException NotFound(string id) =>
        Errors.NotFound($"No reachable node has a copy '{Clip.To(id, Names.MaxName)}'. 'pryvd data list' shows all copies.");

    /// <exception cref="RpcException">The data copy must not be deleted.</exception>
    public static void RequireDeletable(DataCopy copy, DeleteVerdict verdict, bool acceptLoss)
    {
        var rejection = verdict switch
        {
            DeleteVerdict.Live =>
                $"is the live data of {copy.Instance}. '{Suggestion.Delete.For(copy.Component)} --purge' deletes the project and its data",
            DeleteVerdict.InUse =>
                $"is the current standby of {copy.Instance}, or is needed by a job or an update. Remove the standby "
                    + "from the project, or wait for the operation to end",
            DeleteVerdict.Mounted => $"has a file system mounted at {copy.MountPoint}. Unmount it first",
            DeleteVerdict.LastGoodCopy when !acceptLoss =>
                $"may be the last good copy of {copy.Instance} on any node. Add --accept-loss to delete it anyway",
            _ => null,
        };
        if (rejection is not null)
        {
            throw Errors.Conflict($"Copy {copy.Id} was not deleted: it {rejection}.");
        }
    }

    private static IReadOnlyList<DataCopy> Scan(ClusterSession session)
    {
        try
        {
            return CopyCatalog.Create(session).Scan();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Errors.Conflict($"Cannot read the copies on node {session.NodeName}: {failure.Message}");
        }
    }
}
