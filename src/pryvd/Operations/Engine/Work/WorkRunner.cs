using System.Collections.Concurrent;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Carries out what jobs want of this node: each thing once, however often it is asked, and beside all others. Whatever goes wrong is told to its job.</summary>
/// <param name="memory">What was begun, and how it ended.</param>
/// <param name="boot">Another one after each boot of the machine.</param>
/// <param name="find">The job, from a state that is current; null for one that does not want this any more.</param>
internal sealed class WorkRunner(IReadOnlyList<WorkKind> kinds, WorkMemory memory, string boot, Func<long, JobWork, Task<Job?>> find, ILogger log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, CancellationTokenSource> _running = new(StringComparer.Ordinal);

    /// <summary>Begins what is new, and stops what nobody wants any more. Waits for nothing.</summary>
    /// <param name="wanted">All that jobs want of this node now.</param>
    /// <param name="over">The daemon stops. What runs is then under way still.</param>
    public void Look(IReadOnlyList<(long Job, JobWork Work)> wanted, CancellationToken over)
    {
        memory.Wanted = wanted.Select(item => item.Work.Id).ToHashSet(StringComparer.Ordinal);
        foreach (var (id, life) in _running.Where(item => !wanted.Any(other => other.Work.Id == item.Key)))
        {
            End(life);
        }

        foreach (var (job, work) in wanted)
        {
            if (_running.TryGetValue(work.Id, out var running))
            {
                if (work.Stop)
                {
                    End(running);
                }
            }
            else if (memory.Find(work.Id) is null or { State: WorkState.Running })
            {
                // In this order: what has ended a moment ago is in the memory by now.
                var life = _running[work.Id] = CancellationTokenSource.CreateLinkedTokenSource(over);
                _ = Task.Run(() => RunAsync(job, work, life, over), CancellationToken.None);
            }
        }
    }

    private async Task RunAsync(long job, JobWork work, CancellationTokenSource life, CancellationToken over)
    {
        try
        {
            var begun = memory.Find(work.Id);
            if (await find(job, work).ConfigureAwait(false) is { } asking)
            {
                await KeepAsync(work, WorkState.Running, begun?.Detail ?? "", over).ConfigureAwait(false);
                var (state, detail) = await DoAsync(new WorkAsk(asking, work, begun is not null, begun is not null && begun.Boot != boot, over), life.Token).ConfigureAwait(false);
                await KeepAsync(work, state, detail, over).ConfigureAwait(false);
                await (KindOf(work)?.After(over) ?? Task.CompletedTask).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            // The next daemon goes on with it.
        }
        catch (Exception failure)
        {
            log.LogError(failure, "Work {Work} of job {Job} is looked at again", work.Id, job);
        }
        finally
        {
            _running.TryRemove(work.Id, out _);
            life.Dispose();
        }
    }

    private async Task<(WorkState State, string Detail)> DoAsync(WorkAsk ask, CancellationToken cancel)
    {
        try
        {
            if (ask is { IsAgain: false, Work.Stop: true })
            {
                return (WorkState.Failed, "it was cancelled before it began");
            }

            var kind = KindOf(ask.Work) ?? throw new WorkException($"this node's version of pryvd does not know '{ask.Work.Action}'");
            return (WorkState.Done, await kind.Do(ask, cancel).ConfigureAwait(false));
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested && !ask.Over.IsCancellationRequested)
        {
            return (WorkState.Failed, "it was cancelled");
        }
        catch (Exception failure) when (!ask.Over.IsCancellationRequested)
        {
            if (failure is not (WorkException or IOException or UnauthorizedAccessException or DriverException or RpcException))
            {
                log.LogError(failure, "Job {Job} ({Kind}) has failed on this node", ask.Job.Id, ask.Job.Kind);
            }

            return (failure is WorkException { IsLost: true } ? WorkState.Lost : WorkState.Failed, failure is RpcException rpc ? LostCall.Reason(rpc) : failure.Message);
        }
    }

    private WorkKind? KindOf(JobWork work) => kinds.FirstOrDefault(kind => kind.Action == work.Action);

    /// <summary>Notes on the disk how work stands. Of what has begun the first boot counts. A full disk has room again at some time.</summary>
    private async Task KeepAsync(JobWork work, WorkState state, string detail, CancellationToken over)
    {
        var next = new WorkMemory.Begun(work.Id, memory.Find(work.Id)?.Boot ?? boot, state, Clip.To(detail, Job.MaxMessage));
        while (next != memory.Find(work.Id))
        {
            over.ThrowIfCancellationRequested();
            try
            {
                memory.Put(next);
            }
            catch (Exception failure)
            {
                log.LogWarning("What came of work for a job could not be noted in local.db, and is tried again: {Reason}", failure.Message);
                await Task.Delay(Pause, over).ConfigureAwait(false);
            }
        }
    }

    private static void End(CancellationTokenSource life)
    {
        try
        {
            life.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // It has ended by itself.
        }
    }
}

/// <summary>Work for a job cannot be done on this node as things are; the message says why.</summary>
internal sealed class WorkException(string message) : Exception(message)
{
    /// <summary>Nobody can tell whether it was carried out.</summary>
    public bool IsLost { get; init; }
}
