using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Applies an operator's decision about a home on this node whose data is missing. The instance must not be running.
/// </summary>
internal static class DataDeciding
{
    /// <returns>The instance that has data again, and the reply.</returns>
    /// <exception cref="RpcException">The home is not on this node, or the decision was rejected or failed.</exception>
    public static async Task<(InstanceId Instance, DecideDataReply Reply)> RunAsync(AgentParts parts, DecideDataRequest request, CancellationToken cancel)
    {
        var here = parts.Session.Store.Read().State.Running.Assignments.On(parts.Self.Node).ToDictionary(order => order.Instance);
        if (!InstanceId.TryParse(request.Instance, out var instance) || !here.TryGetValue(instance, out var order))
        {
            throw Errors.NotFound($"The home of {request.Instance} is not on node {parts.Self.Name}; try again.");
        }

        try
        {
            var reply = new DecideDataReply { Node = parts.Self.Name, Folder = parts.Self.Paths.Home(instance) };
            if (IsUnverifiedHome(parts, order, request.Adopt))
            {
                parts.Session.Parts.Trust.Release(instance);
                parts.Session.Parts.Logger.LogWarning("{Instance} starts from an unverified disk, as requested", instance);
                return (instance, reply);
            }

            parts.Folders.RequireLost(order);
            await RequireIdleAsync(parts, instance, cancel);
            if (request.DecisionCase == DecideDataRequest.DecisionOneofCase.Adopt)
            {
                await AdoptAsync(parts, order, request, here.ContainsKey, cancel);
                parts.Session.Parts.Logger.LogWarning("{Instance} now uses the data of {Folder}, as an operator requested", instance, request.Adopt);
            }
            else
            {
                await DataReports.RecordReplacementAsync(parts.Leader, parts.Session, order, "its data was given up", cancel);
                reply.PutAside = parts.Folders.Forget(order) ?? "";
                parts.Session.Parts.Logger.LogWarning("{Instance} starts with an empty home, because an operator abandoned its data", instance);
            }

            parts.Session.Parts.Trust.Release(instance);
            return (instance, reply);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            throw Errors.Conflict($"On node {parts.Self.Name}: {failure.Message}");
        }
    }

    /// <summary>Whether the folder is the instance's intact home, which waits only because no leader has verified the disk.</summary>
    private static bool IsUnverifiedHome(AgentParts parts, Assignment order, string folder)
    {
        var home = parts.Self.Paths.Home(order.Instance);
        return parts.Session.Parts.Trust.Waiting(parts.Session.Store.Read().State, parts.Self.Node).Contains(order.Instance)
            && Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(parts.Self.Paths.Data, folder))) == home
            && HomeFolders.Problem(order, home) is null;
    }

    private static async Task AdoptAsync(
        AgentParts parts, Assignment order, DecideDataRequest request, Func<InstanceId, bool> isHome, CancellationToken cancel)
    {
        var (folder, former) = (Path.Combine(parts.Self.Paths.Data, request.Adopt), FormerUsers.Of(parts));
        var marker = request.AsOfMs > 0 ? former.MarkerAsOf(order, DateTimeOffset.FromUnixTimeMilliseconds(request.AsOfMs)) : parts.Folders.MarkerOf(order, folder);
        if (Directory.Exists(folder) && former.Check(order, marker).Problem is { Length: > 0 } problem)
        {
            throw new IOException($"{folder} was not adopted: {problem}.{(marker is null ? " If you know the date of its data, pass it with --as-of." : "")}");
        }

        parts.Folders.RequireAdoptable(order, folder, isHome);
        await DataReports.RecordReplacementAsync(parts.Leader, parts.Session, order, "it adopted a folder", cancel);
        parts.Folders.Adopt(order, folder, isHome, marker);
    }

    /// <summary>A running instance would keep writing to the folder that was moved away.</summary>
    private static async Task RequireIdleAsync(AgentParts parts, InstanceId instance, CancellationToken cancel)
    {
        if ((await parts.Driver.ListAsync(cancel)).Any(run => run.Instance.Whole == instance && run.End is null))
        {
            throw new IOException($"{instance} is running. Stop it first: 'pryvd component stop {instance.Component}'.");
        }
    }
}
