using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Store;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Agent.Exec;

/// <summary>
/// Tracks operators' exec sessions on this node. A session may write to the instance's data, so it is terminated when the
/// instance stops or a job needs exclusive access to the data.
/// </summary>
internal sealed class ExecSessions
{
    private const int MaxSessions = 64;
    private const int NotFoundExitCode = 127;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PreviousShellTimeout = TimeSpan.FromSeconds(10);
    private readonly ConcurrentDictionary<ExecSession, InstanceId> _running = new();
    private readonly ConcurrentDictionary<InstanceId, ShellContainer> _shells = new();

    /// <summary>When the last session of each instance on this node has ended, on CLOCK_BOOTTIME.</summary>
    private readonly ConcurrentDictionary<InstanceId, long> _endedMs = new();
    private int _count;

    public OneOffTable OneOffs { get; } = new();

    public StopTimes StopTimes { get; } = new();

    /// <summary>Whether an exec session is still active in the instance.</summary>
    public bool AnyIn(InstanceId instance) => _running.Values.Contains(instance);

    public bool WasUsedSince(InstanceId instance, long bootMs) =>
        AnyIn(instance) || (_endedMs.TryGetValue(instance, out var endedMs) && endedMs >= bootMs);

    /// <summary>
    /// Ends the exec session on a stopped instance, so that the instance can start. Such a session runs in a temporary container
    /// that uses the instance's data.
    /// </summary>
    public Task CloseShellAsync(InstanceId instance) =>
        _shells.TryGetValue(instance, out var shell) ? shell.CloseAsync() : Task.CompletedTask;

    /// <exception cref="RpcException">The operator's command could not be started.</exception>
    public async Task RunAsync(
        AgentContext context,
        ProgramOrder request,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken cancel
    )
    {
        try
        {
            if (Interlocked.Increment(ref _count) > MaxSessions)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"Operators are already running {MaxSessions} programs in instances of this node, which is the "
                            + "limit. Close some of these exec sessions."
                    )
                );
            }

            _ = InstanceId.TryParseWithPart(request.Instance, out var instance);
            if (request.HasStopGraceMs)
            {
                var runs = (await context.Driver.ListAsync(cancel)).Where(run => run.Instance == instance && run.End is null);
                runs.ToList().ForEach(run => StopTimes.Set(instance, run.Run, request.StopGraceMs));
                await to.WriteAsync(new ProgramOutput { End = new ProgramEnd() }, cancel);
                return;
            }

            if (request.DiscardsContainer)
            {
                foreach (var run in (await context.Driver.ListAsync(cancel)).Where(run => run.Instance == instance))
                {
                    await context.Driver.DiscardAsync(run, cancel);
                }

                await to.WriteAsync(new ProgramOutput { End = new ProgramEnd() }, cancel);
                return;
            }

            var isMirrored =
                context.Session.Store.Read().State.Running.Assignments.Find(instance.Parent)?.History.Sync.IsMirrored == true;
            await using var gated = isMirrored
                ? new Mirroring.GatedOutput(to, () => context.Gates.PassIfGatedAsync(instance.Parent, cancel))
                : null;
            var output = gated ?? to;
            using var session = new ExecSession(context.Driver, output);
            using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            var watching = Task.CompletedTask;
            ForgetOtherNodes(context);
            _running[session] = instance.Parent;
            try
            {
                // Check for a job that needs the instance to itself. Do this after registering the exec session, to avoid a race:
                // either the job sees the session and waits, or this check sees the job.
                if (JobOf(context, instance.Parent) is { } job)
                {
                    throw Errors.Conflict(
                        $"Job {job.Id} ({job.Kind}) is using the data of {instance.Parent}; follow it with 'pryvd job watch {job.Id}'."
                    );
                }

                if (request.Data is not null && IsInspected(context, instance))
                {
                    throw Errors.Conflict($"The update of {instance.Parent} has failed, and its data may return; try again.");
                }

                DataAnonymizer.RequireDone(
                    context.Session.Store.Read().State,
                    instance,
                    context.Self.Paths.Home(instance.Parent)
                );
                watching = HangUpOnChangeAsync(context, instance.Parent, session, lifetime.Token);
                if (request.Data is { } order)
                {
                    var project =
                        context.Session.Store.Read().State.Running.Assignments.Find(instance.Parent) is { } found
                        && found.Node == context.Self.Node
                            ? found
                            : throw Errors.Conflict($"{instance} is not on node {context.Self.Name} any more; try again.");
                    await new DataSession(context, project, order, from, output).RunAsync(session, cancel);
                    return;
                }

                if (FindOneOff(context, instance, request) is var (parent, service))
                {
                    var isAttached = request.NewContainer is not null;
                    using var container = new OneOffContainer(context, parent, service, request, isAttached);
                    var inside = await CopyCommand.ReplaceAsync(
                        context,
                        container.Assignment,
                        request,
                        await container.StartAsync(cancel),
                        cancel
                    );
                    await session.RunAsync(inside, request.Terminal, from, cancel);
                    return;
                }

                var assignment = ExecCommandBuilder.FindAssignment(context, instance);
                if (assignment is { Wanted: false, Spec.Image: not null })
                {
                    await RunInShellAsync(context, assignment, session, (request, from), cancel);
                    return;
                }

                var command = await ExecCommandBuilder.BuildAsync(context, assignment, request, cancel);
                command = await CopyCommand.ReplaceAsync(context, assignment, request, command, cancel);
                await session.RunAsync(command, request.Terminal, from, cancel);
            }
            finally
            {
                _endedMs[instance.Parent] = BootClock.NowMs();
                _running.TryRemove(session, out _);
                await lifetime.CancelAsync();
                await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (FileNotFoundException missing)
        {
            await to.WriteAsync(
                new ProgramOutput
                {
                    End = new ProgramEnd { ExitCode = NotFoundExitCode, Reason = missing.Message },
                }
            );
        }
        catch (Exception failure) when (failure is DriverException or IOException or Guard.GuardException)
        {
            throw Errors.Conflict($"The program could not be run in {request.Instance}: {failure.Message}");
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    /// <summary>
    /// Returns the settings of a container for this session, if it asks for one or its service is stopped or between its runs.
    /// </summary>
    private static (Assignment Parent, PartSpec Service)? FindOneOff(
        AgentContext context,
        InstanceId instance,
        ProgramOrder request
    )
    {
        if (request.NewContainer is null)
        {
            return
                ExecCommandBuilder.FindAssignment(context, instance)
                    is { Wanted: false, Spec.Image: not null, Parent: { Wanted: true } running } idle
                ? (running, running.Spec.Parts.First(part => part.Name == idle.Service))
                : null;
        }

        return
            context.Session.Store.Read().State.Running.Assignments.Find(instance.Parent) is { Wanted: true } parent
            && parent.Node == context.Self.Node
            ? (parent, SpecJson.Read(request.NewContainer.SpecJson).Parts[0])
            : throw Errors.Conflict($"{instance.Parent} is not running on node {context.Self.Name} any more; try again.");
    }

    private async Task RunInShellAsync(
        AgentContext context,
        Assignment assignment,
        ExecSession session,
        (ProgramOrder Request, IAsyncStreamReader<ProgramInput> Input) client,
        CancellationToken cancel
    )
    {
        var instance = assignment.Instance.Parent;
        var shell = new ShellContainer(context, ExecCommandBuilder.WithLatestSettings(context, assignment));
        await RegisterShellAsync(instance, shell, cancel);
        try
        {
            // Check again whether the instance is about to start. The temporary container was registered first to avoid a race:
            // either the starting instance sees the container and waits, or this check sees the start.
            if (ExecCommandBuilder.FindAssignment(context, assignment.Instance).Wanted)
            {
                throw Errors.Conflict($"{instance} is being started; try again.");
            }

            await shell.StartAsync(cancel);
            await using var closing = shell.Closing.Register(() => session.HangUp($"{instance} is being started"));
            var command = ExecCommandBuilder.InContainer(shell.Id, client.Request);
            command = await CopyCommand.ReplaceAsync(context, assignment, client.Request, command, cancel);
            await session.RunAsync(command, client.Request.Terminal, client.Input, cancel);
        }
        finally
        {
            await shell.DisposeAsync();
            _shells.TryRemove(instance, out _);
        }
    }

    /// <summary>
    /// Registers the temporary container of an exec session, and first waits briefly for the previous session's container to be
    /// removed. A client receives the exit code before the container is removed, so a script's next command can arrive while the
    /// old container still exists.
    /// </summary>
    private async Task RegisterShellAsync(InstanceId instance, ShellContainer shell, CancellationToken cancel)
    {
        for (var waited = TimeSpan.Zero; !_shells.TryAdd(instance, shell); waited += PollInterval)
        {
            if (waited >= PreviousShellTimeout)
            {
                throw Errors.Conflict(
                    $"{instance} is stopped, and another exec session is using its data; close that session first."
                );
            }

            await Task.Delay(PollInterval, TimeProvider.System, cancel);
        }
    }

    private void ForgetOtherNodes(AgentContext context)
    {
        var assignments = context.Session.Store.Read().State.Running.Assignments;
        foreach (var gone in _endedMs.Keys.Where(known => assignments.Find(known)?.Node != context.Self.Node))
        {
            _endedMs.TryRemove(gone, out _);
        }
    }

    /// <summary>Files can be copied while all services are stopped, when the node may have reported that no user has done so.</summary>
    private static bool IsInspected(AgentContext context, InstanceId instance) =>
        context.Session.Store.Read().State.Running.Components.GetValueOrDefault(instance.Component)?.Update
            is { Failure: FailureStage.Inspecting, IsPaused: false };

    /// <summary>Returns the job that has exclusive use of the instance, such as a move during its final copy.</summary>
    private static Job? JobOf(AgentContext context, InstanceId instance) =>
        JobRules.LockedInstances(context.Session.Store.Read().State).GetValueOrDefault(instance);

    private static async Task HangUpOnChangeAsync(
        AgentContext context,
        InstanceId instance,
        ExecSession session,
        CancellationToken cancel
    )
    {
        Assignment? LocalAssignment() =>
            context.Session.Store.Read().State.Running.Assignments.Find(instance) is { } assignment
            && assignment.Node == context.Self.Node
                ? assignment
                : null;
        try
        {
            var hadSpace = CloneDiskGuard.FindObstacle(context, instance) is null;
            var wasWanted = LocalAssignment() is { Wanted: true };
            while (LocalAssignment() is { } assignment && (assignment.Wanted || !wasWanted) && JobOf(context, instance) is null)
            {
                await Task.Delay(PollInterval, TimeProvider.System, cancel);

                // A session that began during the shortage may be there to delete files.
                if (hadSpace && CloneDiskGuard.FindObstacle(context, instance) is { } shortage)
                {
                    session.HangUp(shortage);
                    return;
                }
            }

            if (LocalAssignment() is null)
            {
                session.HangUp($"{instance} has left node {context.Self.Name}");
            }
            else if (JobOf(context, instance) is { } job)
            {
                session.HangUp($"job {job.Id} ({job.Kind}) is using the data of {instance}");
            }
            else
            {
                session.HangUp($"{instance} is being stopped");
            }
        }
        catch (StoreException)
        {
            // This node's cluster membership is changing, so the exec session could no longer notice if the instance moved to
            // another node. End the session's program now.
            session.HangUp($"node {context.Self.Name} is changing its cluster membership");
        }
    }
}
