using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Store;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Agent.Programs;

/// <summary>
/// Tracks the programs that operators run in instances on this node. Such a program may write to the instance's data, so it is
/// terminated when the instance is stopped or a job takes over that data.
/// </summary>
internal sealed class ProgramRuns
{
    private const int Most = 64;
    private const int MissingProgram = 127;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);
    private readonly ConcurrentDictionary<InstanceProgram, InstanceId> _running = new();
    private int _count;

    /// <summary>Whether a program is still running in the instance.</summary>
    public bool AreIn(InstanceId instance) => _running.Values.Contains(instance);

    /// <exception cref="RpcException">The program could not be started.</exception>
    public async Task RunAsync(AgentParts parts, ProgramOrder asked, IAsyncStreamReader<ProgramInput> from, IServerStreamWriter<ProgramOutput> to, CancellationToken over)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > Most)
            {
                throw new RpcException(new Status(StatusCode.ResourceExhausted, $"Operators are already running {Most} programs in instances of this node, which is the limit; exit some of them."));
            }

            _ = InstanceId.TryParseWithPart(asked.Instance, out var instance);
            using var program = new InstanceProgram(parts.Driver, to);
            using var life = CancellationTokenSource.CreateLinkedTokenSource(over);
            var watching = Task.CompletedTask;
            _running[program] = instance.Whole;
            try
            {
                // Checked after the session is registered: a job waits for all sessions that it finds, and a later session finds
                // the job.
                if (JobOf(parts, instance.Whole) is { } job)
                {
                    throw Errors.Conflict($"Job {job.Id} ({job.Kind}) is using the data of {instance.Whole}; follow it with 'pryvd job watch {job.Id}'.");
                }

                var order = await ProgramOrders.OfAsync(parts, instance, asked, over);
                watching = EndWithAsync(parts, instance.Whole, program, life.Token);
                await program.RunAsync(order, asked.Terminal, from, over);
            }
            finally
            {
                _running.TryRemove(program, out _);
                await life.CancelAsync();
                await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (FileNotFoundException missing)
        {
            await to.WriteAsync(new ProgramOutput { End = new ProgramEnd { ExitCode = MissingProgram, Reason = missing.Message } });
        }
        catch (Exception failure) when (failure is DriverException or IOException)
        {
            throw Errors.Conflict($"The program could not be run in {asked.Instance}: {failure.Message}");
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    /// <summary>Returns the job that has exclusive use of the instance, such as a move during its final copy.</summary>
    private static Job? JobOf(AgentParts parts, InstanceId instance) => JobRules.Held(parts.Session.Store.Read().State).GetValueOrDefault(instance);

    private static async Task EndWithAsync(AgentParts parts, InstanceId instance, InstanceProgram program, CancellationToken over)
    {
        Assignment? Here() => parts.Session.Store.Read().State.Running.Assignments.Find(instance) is { } order && order.Node == parts.Self.Node ? order : null;
        try
        {
            var wasWanted = Here() is { Wanted: true };
            while (Here() is { } order && (order.Wanted || !wasWanted) && JobOf(parts, instance) is null)
            {
                await Task.Delay(Pace, over);
            }

            if (Here() is null)
            {
                program.HangUp($"{instance} has left node {parts.Self.Name}");
            }
            else if (JobOf(parts, instance) is { } job)
            {
                program.HangUp($"job {job.Id} ({job.Kind}) is using the data of {instance}");
            }
            else
            {
                program.HangUp($"{instance} is being stopped");
            }
        }
        catch (StoreException)
        {
            // The cluster session has ended, so nothing else would stop the program if the instance moved.
            program.HangUp($"node {parts.Self.Name} is changing its cluster membership");
        }
    }
}
