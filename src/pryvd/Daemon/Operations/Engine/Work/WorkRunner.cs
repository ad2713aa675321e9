using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs the tasks that jobs assign to this node. Tasks run concurrently, and a repeated request does not start a task twice.
/// Failures are reported to the job.
/// </summary>
/// <param name="memory">Records started tasks and their results.</param>
/// <param name="bootId">An id that changes with every boot of the machine.</param>
/// <param name="find">Reads the job from the latest cluster state. Returns null if the job no longer needs the task.</param>
internal sealed class WorkRunner(
    IReadOnlyList<WorkKind> kinds,
    WorkJournal memory,
    string bootId,
    Func<long, JobWork, Task<Job?>> find,
    ILogger log
)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, CancellationTokenSource> _running = new(StringComparer.Ordinal);

    /// <summary>Starts new job tasks and cancels those that are no longer assigned. Does not block.</summary>
    /// <param name="wanted">All tasks that are currently assigned to this node.</param>
    /// <param name="shutdown">
    /// Cancelled when the daemon stops. Tasks that are interrupted this way remain recorded on disk as running.
    /// </param>
    public void Reconcile(IReadOnlyList<(long Job, JobWork Work)> wanted, CancellationToken shutdown)
    {
        memory.Wanted = wanted.Select(item => item.Work.Id).ToHashSet(StringComparer.Ordinal);
        foreach (var (id, lifetime) in _running.Where(item => !wanted.Any(other => other.Work.Id == item.Key)))
        {
            Cancel(lifetime);
        }

        foreach (var (job, work) in wanted)
        {
            if (_running.TryGetValue(work.Id, out var running))
            {
                if (work.Stop)
                {
                    Cancel(running);
                }
            }
            else if (memory.Find(work.Id) is null or { State: WorkState.Running })
            {
                // Check the running tasks first, then the finished tasks on disk. A task is written to disk before it leaves the
                // running set, so in this order none starts twice.
                var lifetime = _running[work.Id] = CancellationTokenSource.CreateLinkedTokenSource(shutdown);
                _ = Task.Run(() => RunAsync(job, work, lifetime, shutdown), CancellationToken.None);
            }
        }
    }

    private async Task RunAsync(long job, JobWork work, CancellationTokenSource lifetime, CancellationToken shutdown)
    {
        try
        {
            var recorded = memory.Find(work.Id);
            if (await find(job, work) is { } currentJob)
            {
                await PersistAsync(work, WorkState.Running, recorded?.Detail ?? "", finished: null, shutdown);
                var isAfterBoot = recorded is not null && recorded.Boot != bootId;
                var request = new WorkRequest(currentJob, work, recorded is not null, isAfterBoot, shutdown);
                var (state, detail) = await DoAsync(request, lifetime.Token);
                await PersistAsync(work, state, detail, request, shutdown);
                await (KindOf(work)?.After(shutdown) ?? Task.CompletedTask);
            }
        }
        catch (OperationCanceledException) when (shutdown.IsCancellationRequested)
        {
            // The job task is resumed after the daemon restarts.
        }
        catch (Exception failure)
        {
            log.LogError(failure, "Task {Work} of job {Job} had an error and will be retried", work.Id, job);
        }
        finally
        {
            _running.TryRemove(work.Id, out _);
            lifetime.Dispose();
        }
    }

    private async Task<(WorkState State, string Detail)> DoAsync(WorkRequest request, CancellationToken cancel)
    {
        try
        {
            if (request is { IsResumed: false, Work.Stop: true })
            {
                return (WorkState.Failed, "the step was cancelled before it started");
            }

            var kind = KindOf(request.Work)
                ?? throw new WorkException($"this node's version of pryvd does not support '{request.Work.Action}'");
            var detail = await kind.Do(request, cancel);
            if (request is { Output: { } output, Work.StoredArguments: null })
            {
                (detail, request.Output) = (WorkText.Write(output), null);
            }

            return (WorkState.Done, detail);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested && !request.Shutdown.IsCancellationRequested)
        {
            return (WorkState.Failed, "it was cancelled");
        }
        catch (Exception failure) when (!request.Shutdown.IsCancellationRequested)
        {
            if (failure is not (WorkException or IOException or UnauthorizedAccessException or DriverException or RpcException))
            {
                log.LogError(failure, "Job {Job} ({Kind}) has failed on this node", request.Job.Id, request.Job.Kind);
            }

            return (
                failure is WorkException { IsLost: true } ? WorkState.Lost : WorkState.Failed,
                failure is RpcException rpc ? ConnectionFailure.Reason(rpc) : failure.Message
            );
        }
    }

    private WorkKind? KindOf(JobWork work) => kinds.FirstOrDefault(kind => kind.Action == work.Action);

    /// <summary>
    /// Writes a task's state to disk, with the id of the boot during which the task first started. A failed write, for example on
    /// a full disk, is retried until it succeeds.
    /// </summary>
    private async Task PersistAsync(
        JobWork work,
        WorkState state,
        string detail,
        WorkRequest? finished,
        CancellationToken shutdown
    )
    {
        var next = new WorkJournal.StartedWork(
            work.Id,
            memory.Find(work.Id)?.Boot ?? bootId,
            state,
            Clip.AtWord(detail, Job.MaxMessage),
            finished?.ResultCode ?? "",
            finished?.ResultCopy ?? ""
        )
        {
            Output = finished?.Output?.ToByteArray(),
        };
        while (next != memory.Find(work.Id))
        {
            shutdown.ThrowIfCancellationRequested();
            try
            {
                memory.Put(next);
            }
            catch (Exception failure)
            {
                log.LogWarning("Could not record the result of a job step in local.db; retrying: {Reason}", failure.Message);
                await Task.Delay(RetryDelay, TimeProvider.System, shutdown);
            }
        }
    }

    private static void Cancel(CancellationTokenSource lifetime)
    {
        try
        {
            lifetime.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The task has already finished.
        }
    }
}

/// <summary>Thrown when this node cannot perform a job's task in its current state. The message gives the reason.</summary>
internal class WorkException(string message) : ExplainedException(message)
{
    /// <summary>True if it is unknown whether the job task was carried out.</summary>
    public bool IsLost { get; init; }
}
