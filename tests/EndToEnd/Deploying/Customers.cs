using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using EndToEnd.Faults.Lab;

namespace EndToEnd.Deploying;

/// <summary>Sends requests to the shop at a constant rate from a host of the lab, and collects the answers.</summary>
internal sealed class Customers : IDisposable
{
    private readonly ConcurrentQueue<Answer> _answers = [];
    private readonly Process _process;

    public Customers(LabMachines lab, int host, string certificate, int rate)
    {
        _process = lab.Start(host, "/usr/bin/python3", Shell.Script("customers.py"), certificate, $"{rate}");
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Split('\t') is [var seconds, var method, var item, var status, var text])
            {
                var duration = TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture));
                _answers.Enqueue(new Answer(Stopwatch.GetTimestamp(), duration, method, item, status, text));
            }
        };
        _process.BeginOutputReadLine();
    }

    /// <summary>The answers in the order of their arrival.</summary>
    public IReadOnlyList<Answer> Answers => [.. _answers];

    /// <summary>Sets the nodes that get requests, as the DNS records of the shop would.</summary>
    public void SendTo(IEnumerable<Harness.Node> nodes) =>
        _process.StandardInput.WriteLine(string.Join(' ', nodes.Select(node => node.Listen.Address)));

    /// <summary>Stops sending, and waits for the open requests.</summary>
    public async Task FinishAsync()
    {
        _process.StandardInput.Close();
        await _process.WaitForExitAsync();
        Assert.Equal(0, _process.ExitCode);
    }

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }
}
