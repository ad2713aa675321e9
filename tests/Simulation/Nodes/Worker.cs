namespace Simulation;

/// <summary>Runs jobs one at a time, like a thread with a queue. Each job signals its own completion.</summary>
internal sealed class Worker
{
    private readonly Queue<Action<Action>> _jobs = new();
    private bool _isBusy;

    public void Do(Action<Action> job)
    {
        _jobs.Enqueue(job);
        Next();
    }

    private void Next()
    {
        if (_isBusy || !_jobs.TryDequeue(out var job))
        {
            return;
        }

        _isBusy = true;
        job(() =>
        {
            _isBusy = false;
            Next();
        });
    }
}
