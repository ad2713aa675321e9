using Pryvd.Hosting;

namespace Pryvd.Tests.Cli;

/// <summary>Stands in for the daemon and records the options that it was started with.</summary>
internal sealed class RunProbe
{
    public DaemonOptions? Options { get; private set; }

    public Task<int> Run(DaemonOptions options, Func<ConfigResult> reread, CancellationToken stop)
    {
        Options = options;
        return Task.FromResult(0);
    }
}
