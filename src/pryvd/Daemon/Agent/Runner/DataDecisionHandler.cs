using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Rpc;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Applies an operator's decision about an instance whose data is missing on this node. The instance must not be running.
/// </summary>
internal static class DataDecisionHandler
{
    /// <summary>
    /// Replaces an instance's missing data with an existing folder or with an empty one, as the operator requested.
    /// </summary>
    /// <returns>The affected instance, and the reply.</returns>
    /// <exception cref="RpcException">The instance is not on this node, or the decision was rejected or failed.</exception>
    public static async Task<(InstanceId Instance, DecideDataReply Reply)> RunAsync(
        AgentContext context,
        DecideDataRequest request,
        CancellationToken cancel
    )
    {
        var here = context
            .Session.Store.Read()
            .State.Running.Assignments.On(context.Self.Node)
            .ToDictionary(assignment => assignment.Instance);
        if (!InstanceId.TryParse(request.Instance, out var instance) || !here.TryGetValue(instance, out var assignment))
        {
            throw Errors.NotFound($"The data folder of {request.Instance} is not on node {context.Self.Name}; try again.");
        }

        try
        {
            var reply = new DecideDataReply { Node = context.Self.Name, Folder = context.Self.Paths.Home(instance) };
            if (IsUnverifiedHome(context, assignment, request.Adopt))
            {
                context.Session.Context.Trust.Release(instance);
                context.Session.Context.Logger.LogWarning(
                    "{Instance} starts although this node's disk is not verified, as an operator requested",
                    instance
                );
                return (instance, reply);
            }

            context.Folders.RequireLost(assignment);
            await RequireIdleAsync(context, instance, cancel);
            if (request.DecisionCase == DecideDataRequest.DecisionOneofCase.Adopt)
            {
                await AdoptAsync(context, assignment, request, here.ContainsKey, cancel);
                context.Session.Context.Logger.LogWarning(
                    "{Instance} now uses the data of {Folder}, as an operator requested",
                    instance,
                    request.Adopt
                );
            }
            else
            {
                await DataReports.RecordReplacementAsync(
                    context.Leader,
                    context.Session,
                    assignment,
                    "an operator abandoned the project's data",
                    cancel
                );
                reply.PutAside = context.Folders.ResetToEmpty(assignment) ?? "";
                context.Session.Context.Logger.LogWarning(
                    "{Instance} starts with an empty data folder, because an operator abandoned its data",
                    instance
                );
            }

            context.Session.Context.Trust.Release(instance);
            return (instance, reply);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            throw Errors.Conflict($"On node {context.Self.Name}: {failure.Message}");
        }
    }

    /// <summary>
    /// Whether the folder is the instance's own intact data, and only the leader's confirmation that this disk is not outdated is
    /// missing.
    /// </summary>
    private static bool IsUnverifiedHome(AgentContext context, Assignment assignment, string folder)
    {
        var home = context.Self.Paths.Home(assignment.Instance);
        return context
                .Session.Context.Trust.Waiting(context.Session.Store.Read().State, context.Self.Node)
                .Contains(assignment.Instance)
            && Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(context.Self.Paths.Data, folder))) == home
            && HomeFolders.FindDataError(assignment, home) is null;
    }

    private static async Task AdoptAsync(
        AgentContext context,
        Assignment assignment,
        DecideDataRequest request,
        Func<InstanceId, bool> isHome,
        CancellationToken cancel
    )
    {
        var (folder, removedUsers) = (Path.Combine(context.Self.Paths.Data, request.Adopt), RemovedUserCleaner.Create(context));
        var marker =
            request.AsOfMs > 0
                ? removedUsers.MarkerAsOf(assignment, DateTimeOffset.FromUnixTimeMilliseconds(request.AsOfMs))
                : context.Folders.MarkerOf(assignment, folder);
        if (Directory.Exists(folder) && removedUsers.Check(assignment, marker).Problem is { Length: > 0 } error)
        {
            throw new IOException(
                $"{folder} was not adopted: {error}.{(marker is null ? " If you know the date of its data, pass it with --as-of." : "")}"
            );
        }

        context.Folders.RequireAdoptable(assignment, folder, isHome);
        await DataReports.RecordReplacementAsync(
            context.Leader,
            context.Session,
            assignment,
            "an operator replaced the project's data with another folder",
            cancel
        );
        context.Folders.Adopt(assignment, folder, isHome, marker);
    }

    /// <summary>
    /// Throws if the instance is running, because it would keep writing to the folder after the folder is moved.
    /// </summary>
    private static async Task RequireIdleAsync(AgentContext context, InstanceId instance, CancellationToken cancel)
    {
        if ((await context.Driver.ListAsync(cancel)).Any(run => run.Instance.Parent == instance && run.End is null))
        {
            throw new IOException($"{instance} is running. Stop it first: '{Suggestion.Stop.For(instance.Component)}'.");
        }
    }
}
