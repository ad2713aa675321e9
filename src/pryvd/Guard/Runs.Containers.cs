using Pryv.Internal.V1;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;
using Pryvd.Guard.Units;
using Pryvd.Model;

namespace Pryvd.Guard;

/// <summary>
/// Manages instances that run in containers. Each container's supervisor talks to the container engine and reports to the main
/// thread.
/// </summary>
internal sealed partial class Runs
{
    private const int SweepIntervalMs = 50;

    // Maximum length of an error reason, because a process record is limited to 4 KiB.
    private const int MaxReasonLength = 500;

    /// <summary>Receives the results from the threads that supervise containers.</summary>
    public Inbox Inbox { get; } = new();

    /// <summary>Called when a container starts running or its error changes.</summary>
    public Action<GuardRun> Changed { get; set; } = _ => { };

    // Containers and systemd units that are still starting. Their processes may appear before the container engine or systemd
    // reports them.
    private IEnumerable<Run> Starting =>
        _runs.Values.Where(run => run is { IsAlive: true, Record.Run.Pid: 0 } && (run.IsContainer || run.IsUnit));

    // Programs that must be killed, including any processes outside their process group: systemd units whose lease has expired,
    // and containers that are still starting but no longer wanted. A unit that is stopping normally is left to its own stop
    // settings.
    private IEnumerable<Run> Unwanted =>
        _runs.Values.Where(run =>
            run.IsAlive && (run.IsUnit ? run.HasLostLease : run is { IsContainer: true, Record.Run.Pid: 0, IsWanted: false })
        );

    /// <summary>
    /// Starts an instance in a container, or returns the existing record for a repeated request. The container starts
    /// asynchronously and may still fail.
    /// </summary>
    /// <exception cref="GuardException">The start request was rejected.</exception>
    public GuardRun StartContainer(GuardContainerOrder request) => Start(request.Order, isOnHost: false, run =>
        {
            var suffix = request.Order.Slot == GuardSlot.Alternate ? NetworkSettings.AlternateSuffix : "";
            run.Record.Run.Container = UnitNames.For(folder).Container(run.Key.Instance) + suffix;
            run.Record.Run.Engine = request.Engine;
            run.Record.StatsdPort = request.Network?.StatsdPort ?? 0;
            (run.Record.Run.Kept, run.Record.IsReusable) = (request.Keep, request.Keep.Length > 0);
            request.Network?.Alternates.Add(AlternatesFor(run));
            Save(run);
            var previous = OtherRunsOf(run).Where(other => !other.IsAlive).Select(other => other.Supervisor);
            output.Open(run.Logs);
            var supervisor = CreateSupervisor(run, request.Attached ? new ContainerAttachment() : null, FindPredecessor(run));
            if (request.Order.OverlapLogFolder.Length > 0)
            {
                supervisor.Log.BeginOverlap(request.Order.OverlapLogFolder);
            }

            supervisor.Start(request, MarkerOf(run.Key, run.Record), [.. previous.OfType<ContainerSupervisor>()]);
            return 0;
        });

    /// <summary>Records that the container has started.</summary>
    /// <param name="pid">The pid of its main process, or 0 if that has already exited.</param>
    public void ContainerStarted(Run run, int pid)
    {
        run.Record.Run.Address = run.Supervisor?.Container.Address ?? "";
        if (pid == 0)
        {
            return;
        }

        (run.Record.Run.Pid, run.Record.Run.StartedBootMs) = (pid, BootClock.NowMs());
        OnStarted(run);
        if (run.Process is null)
        {
            ContainerProcessExited(run);
        }
        else if (run.Record.StopAsked)
        {
            _ = Sys.Kill(pid, PosixSignals.Kill);
        }

        Changed(run.Record.Run);
    }

    /// <summary>Records that the container failed to start and has been cleaned up.</summary>
    public void ContainerFailed(Run run, string reason)
    {
        run.Supervisor?.Container.Attachment?.Fail(reason);
        run.Record.Run.Address = run.Supervisor?.Container.Address ?? "";
        run.Record.IsDiscarded |= run.Supervisor is { Container.IsReused: false };
        ReleaseContainerOutput(run);
        End(
            run,
            new GuardEnd
            {
                Cause = GuardEndCause.NotStarted,
                Reason = Clip.To(reason, MaxReasonLength),
                EndedBootMs = BootClock.NowMs(),
            }
        );
    }

    /// <summary>Records an error that keeps the container from starting or stopping. An empty string clears it.</summary>
    public void SetContainerError(Run run, string error)
    {
        run.Record.Run.Trouble = Clip.To(error, MaxReasonLength);
        log.Log(error.Length > 0 ? $"{run.Key}: {error}" : $"{run.Key}: its container engine is responding again");
        Changed(run.Record.Run);
    }

    /// <param name="state">Null if the exit status is unknown.</param>
    public void ContainerEnded(Run run, ContainerState? state)
    {
        ContainerProcessExited(run);
        ReleaseContainerOutput(run);

        // podman keeps reporting that a container ran out of memory in an earlier run.
        var isOutOfMemory = state is { IsOutOfMemory: true } && !(run.Record.IsReusable && state.ExitCode == 0);
        End(run, RunEnds.Create(run, state?.Exit, run.Killed, run.EndedBootMs, isOutOfMemory));
    }

    /// <summary>Returns the instance's container, for running commands in it.</summary>
    /// <exception cref="GuardException">The instance has no running container.</exception>
    public Container ContainerOf(RunKey key) =>
        Find(key) switch
        {
            { IsContainer: true, IsAlive: true, Process: { } process, Supervisor: { } supervisor } when !process.WaitForExit(0) =>
                supervisor.Container,
            { IsContainer: true, IsAlive: true, EndedBootMs: > 0 } => throw new GuardException(
                "the container's program has exited, and the container engine has not reported the exit status yet."
            ),
            _ => throw new GuardException($"{key} is not running in a container."),
        };

    /// <summary>Returns the container that waits for a command to attach to it.</summary>
    /// <exception cref="GuardException">There is no such container.</exception>
    public Container ContainerToAttach(RunKey key) =>
        Find(key)?.Supervisor?.Container is { Attachment: not null } container
            ? container
            : throw new GuardException($"{key} has no container that waits for a session.");

    /// <summary>
    /// Called after a container was removed. If it was the instance's last container, the instance's network is removed too.
    /// </summary>
    public void ContainerRemoved(Run run)
    {
        if (!_runs.Values.Any(other => (other.IsAlive || other.IsKept) && other.Key.Instance.Parent == run.Key.Instance.Parent))
        {
            run.Supervisor?.LeaveNetwork();
        }
    }

    private IEnumerable<Run> OtherRunsOf(Run run) =>
        _runs.Values.Where(other => other != run && other.Key.IsSameInstance(run.Key));

    /// <summary>
    /// Returns the parts that a new container must look for in their alternate slot. Of two containers of another part, the older
    /// one counts until it is stopped.
    /// </summary>
    private IEnumerable<string> AlternatesFor(Run run) =>
        Alive
            .Where(other => other.Key.Instance.Parent == run.Key.Instance.Parent && !other.Record.StopAsked)
            .OrderBy(other => other.Key.Run)
            .Prepend(run)
            .DistinctBy(other => other.Key.Part)
            .Where(other => other.Record.Run.Slot == GuardSlot.Alternate)
            .Select(other => other.Key.Part);

    private ContainerSupervisor CreateSupervisor(Run run, ContainerAttachment? attachment = null, Run? predecessor = null)
    {
        if (run.Record.Run.Slot == GuardSlot.None)
        {
            run.Record.Run.Slot = GuardSlot.Regular;
        }

        var network = run.Key.Part.Length > 0 ? UnitNames.For(folder).Container(run.Key.Instance.Parent) : "";
        var container = new Container(new Engine(run.Record.Run.Engine), run.Record.Run.Container, _marker, network)
        {
            Attachment = attachment,
            IsReused = predecessor is not null,
        };

        // The predecessor may not have saved its position yet.
        var position = predecessor?.Supervisor?.Log.Position
            ?? folder.PositionOf(run.Record.IsReusable ? run.Record.Run.Container : run.Key.FileName).Load();
        run.Record.Run.Trouble = "";
        return run.Supervisor = new ContainerSupervisor(
            run,
            container,
            new ContainerLog(container, run.Logs, position, output),
            this,
            Inbox,
            log
        );
    }

    private void ReleaseContainerOutput(Run run)
    {
        run.Record.Run.Trouble = "";
        OtherRunsOf(run).ToList().ForEach(other => other.Supervisor?.Log.EndOverlap());
        output.Close(run.Logs);
        folder.PositionOf(run.Key.FileName).Delete();
    }

    private void AdoptContainer(Run run)
    {
        output.Open(run.Logs);
        var supervisor = CreateSupervisor(run);
        if (run.IsKept && run.Record.BootId != ProcessTable.BootId)
        {
            ContainerEnded(run, state: null);
            return;
        }

        if (run.Record.BootId != ProcessTable.BootId || run.Record.Run.Pid == 0)
        {
            supervisor.Discard(mayRun: run.Record.BootId == ProcessTable.BootId);
            return;
        }

        supervisor.Adopt(run.Record.Run.Pid);
        if (run.Process is null)
        {
            ContainerProcessExited(run);
        }
    }

    // Handles the exit of a container's main process. The exit status arrives later from the container engine, which is the
    // parent of the process.
    private void ContainerProcessExited(Run run)
    {
        if (run.EndedBootMs == 0)
        {
            run.Killed = fence.Remove(run.Key);
            deathWatch.Remove(run.Record.Run.Pid);
            run.Process?.Dispose();
            run.Process = null;
            run.EndedBootMs = BootClock.NowMs();
            run.Record.Run.ProgramEnded = true;
            run.Supervisor!.ProcessEnded();
            Changed(run.Record.Run);
        }
    }
}
