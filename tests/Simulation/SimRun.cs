namespace Simulation;

/// <summary>
/// One run from one seed. Safety is checked during fault injection; then the faults stop and the cluster must converge.
/// </summary>
public sealed class SimRun
{
    private readonly Cluster _cluster;
    private readonly Chaos _chaos;
    private bool _isChaotic = true;
    private int _busyClients;

    public SimRun(SimOptions options, bool isTraced = false)
    {
        _cluster = new Cluster(options, isTraced);
        _chaos = new Chaos(_cluster);
    }

    public Cluster Cluster => _cluster;

    private SimOptions Options => _cluster.Options;

    /// <exception cref="SimulationException">An invariant was violated. The message says how to reproduce the run.</exception>
    public void Run()
    {
        try
        {
            RunPhases();
        }
        catch (Exception failure)
        {
            throw new SimulationException($"{failure.Message}\nAgain, with a trace: make sim SEED={Options.Seed}", failure);
        }
    }

    private void RunPhases()
    {
        _cluster.Start();
        for (var i = 0; i < Options.Clients; i++)
        {
            RunClient(new Client(_cluster));
        }

        _chaos.Start();
        Until(() => _cluster.Scheduler.Now >= Options.ChaosTicks * SimOptions.Tick);
        _isChaotic = false;
        _chaos.End();
        _cluster.Heal();
        Within(Options.ConvergenceTicks, () =>
            ConvergenceCheck.FindObstacle(_cluster) ?? (_busyClients > 0 ? "clients wait for answers" : null)
        );
        CheckProgress();
        _cluster.History.RequireLinearizable();
    }

    /// <summary>Writes and reads every register once more, to expose lost writes.</summary>
    private void CheckProgress()
    {
        var remaining = 2 * Options.Keys;
        for (var key = 0; key < Options.Keys; key++)
        {
            var (client, register) = (new Client(_cluster), key);
            client.Read(register, () => client.Write(register, () => client.Read(register, () => remaining -= 2)));
        }

        Within(Options.ConvergenceTicks, () =>
            remaining > 0 ? "no progress on new writes" : ConvergenceCheck.FindObstacle(_cluster)
        );
    }

    private void RunClient(Client client)
    {
        _busyClients++;
        var think = _cluster.Random.Next((int)(8 * SimOptions.Tick));
        _cluster.Scheduler.After(think, () =>
        {
            _busyClients--;
            if (_isChaotic)
            {
                _busyClients++;
                Operate(client, () =>
                {
                    _busyClients--;
                    RunClient(client);
                });
            }
        });
    }

    private void Operate(Client client, Action done)
    {
        var key = _cluster.Random.Next(Options.Keys);
        if (_cluster.Random.Next(2) == 0)
        {
            client.Write(key, done);
        }
        else
        {
            client.Read(key, done);
        }
    }

    private void Until(Func<bool> reached)
    {
        while (!reached() && _cluster.Scheduler.RunNext()) { }
    }

    private void Within(long ticks, Func<string?> whyNot)
    {
        var deadline = _cluster.Scheduler.Now + (ticks * SimOptions.Tick);
        var next = _cluster.Scheduler.Now;
        string? reason = "not looked at";
        while (reason is not null)
        {
            SimulationException.Require(_cluster.Scheduler.Now < deadline, $"not whole {ticks} ticks after healing: {reason}");
            next += SimOptions.Tick;
            Until(() => _cluster.Scheduler.Now >= next);
            reason = whyNot();
        }
    }
}
