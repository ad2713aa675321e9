using System.Runtime.Versioning;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Client;

/// <summary>Manages the component that replaces a compose project, through the daemon's socket.</summary>
/// <param name="files">The component file, or null if the component was applied earlier.</param>
/// <param name="node">Name of this node.</param>
/// <param name="paths">This node's folders.</param>
[SupportedOSPlatform("linux")]
internal sealed class ProjectCluster(Call call, string component, ComponentFiles? files, string node, AgentPaths paths)
    : ISuccessor
{
    /// <summary>
    /// Maximum time to wait for the leader to choose this node for the component. The choice can be delayed, because nodes report
    /// their data folders to the leader only every few seconds.
    /// </summary>
    private static readonly TimeSpan PlacementTimeout = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long to wait until the instance is ready to start. Long, because large images may have to be downloaded.
    /// </summary>
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan FailureTimeout = TimeSpan.FromSeconds(10);

    private const string Failed = "failed";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private bool _isRejected;

    /// <exception cref="CliException">The cluster would run the component on another node, or not at all.</exception>
    public async Task PrepareAsync()
    {
        for (var deadline = Deadline.In(PlacementTimeout); ; await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop))
        {
            var plan = await PlanAsync();
            if (
                plan.Decisions.Any(decision =>
                    decision.Instance == $"{component}/0" && decision.Node == node && decision.DataOnNode
                )
            )
            {
                return;
            }

            if (deadline.IsExpired)
            {
                throw CliException.Failed(
                    $"The cluster would not run {component} on this node{(plan.Waits.Count > 0 ? $": {plan.Waits[0].Reason}" : "")}"
                );
            }
        }
    }

    public async Task<PlanComponentsReply> PlanAsync()
    {
        var request = new PlanComponentsRequest { Files = { files!.Files } };
        var plan = await call.Read(options => call.Daemon.Components.PlanComponentsAsync(request, options));
        return plan.Versions[0] == 0 && plan.Components[0].Change == "new"
            ? plan
            : throw new CliException(
                ExitCode.Conflict,
                $"The cluster already has a project {component}.",
                "choose another name in the file"
            );
    }

    public async Task ApplyAsync()
    {
        var request = new ApplyComponentsRequest
        {
            Files = { files!.Files },
            SeenVersions = { 0 },
            Project = await files.Secrets.PrepareAsync(call),
        };
        try
        {
            await call.Write(request, options => call.Daemon.Components.ApplyComponentsAsync(request, options));
        }
        catch (RpcException rejection)
            when (rejection.StatusCode is StatusCode.FailedPrecondition or StatusCode.Aborted or StatusCode.InvalidArgument)
        {
            // The cluster rejected the component file. Remember this, so that the cleanup does not delete an existing component
            // with the same name.
            _isRejected = true;
            throw;
        }

        await UntilReadyAsync();
    }

    public async Task StartAsync()
    {
        await ComponentChange.Send(call, component, "restart");

        // Wait until the cluster no longer shows the status from before the restart.
        for (
            var end = Deadline.In(FailureTimeout);
            !end.IsExpired && (await ComponentChange.Get(call, component)).Instances.Any(instance => AwaitsData(instance.Note));

        )
        {
            await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop);
        }
    }

    /// <summary>Whether the status says that an instance, or one of its programs, is waiting for the compose project's data.</summary>
    private static bool AwaitsData(string note) => note == StatusReason.AwaitingTakeOver.Word();

    /// <summary>Waits until the instance has everything it needs to start, except for the compose project's data.</summary>
    private async Task UntilReadyAsync()
    {
        Instance? instance = null;
        Deadline? failing = null;
        for (
            var deadline = Deadline.In(ReadyTimeout);
            !deadline.IsExpired && failing is not { IsExpired: true };
            await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop)
        )
        {
            var reply = await call.Read(options =>
                call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = component, Parts = true }, options)
            );
            instance = reply.Component.Instances.FirstOrDefault();
            List<(string State, bool AwaitsData)> processes = instance switch
            {
                null => [],
                { PartStates.Count: 0 } => [(instance.State, AwaitsData(instance.Note))],
                _ => [.. instance.PartStates.Select(part => (part.State, AwaitsData(part.Note)))],
            };
            if (processes.Count > 0 && processes.TrueForAll(process => process.AwaitsData))
            {
                return;
            }

            // Give up only after a process has been failing for a while, because its next start may succeed.
            failing = processes.Exists(process => process.State == Failed && !process.AwaitsData)
                ? failing ?? Deadline.In(FailureTimeout)
                : null;
        }

        throw CliException.Failed(
            $"{component} cannot be prepared on this node{(instance is { Detail.Length: > 0 } ? $": {instance.Detail}" : "")}",
            "the project was not stopped; correct the file and try again"
        );
    }

    /// <exception cref="CliException">The component does not become healthy; the message names what is missing.</exception>
    public async Task WaitUntilHealthyAsync()
    {
        try
        {
            // Confirms that the component stays healthy. A process without health checks counts as healthy as soon as it runs,
            // but may exit shortly afterwards.
            await new HealthyWait(call)
            {
                RollsBackOnFailure = true,
                MinHealthyTime = TimeSpan.FromMilliseconds(UpdatePolicy.Default.HealthyForMs),
            }.Run(new Dictionary<string, long> { [component] = 0 });
        }
        catch (CliException failure)
        {
            // Replace the error's hint with the path of the log folder. The original hint assumes that the component will still
            // exist after this failure.
            throw new CliException(failure.ExitCode, failure.Message, $"its output is in {paths.Logs}/{component}");
        }
    }

    public async Task<bool> RemoveAsync()
    {
        if (_isRejected)
        {
            return true;
        }

        using var cleanup = call.Uncancellable();
        if (cleanup.Daemon.Probe() is not null && await new OrphanedRuns(paths.Data, new InstanceId(component, 0)).StopAsync())
        {
            return false;
        }

        try
        {
            await cleanup.Write(
                (id, options) =>
                    cleanup.Daemon.Components.DeleteComponentAsync(
                        new DeleteComponentRequest { RequestId = id, Name = component },
                        options
                    )
            );
            while (true)
            {
                await ComponentChange.Get(cleanup, component);
                await Task.Delay(PollInterval, call.Terminal.Clock);
            }
        }
        catch (RpcException notFound) when (notFound.StatusCode == StatusCode.NotFound)
        {
            return true;
        }
    }
}
