using Pryvd.Guard.Native;

namespace Pryvd.Guard.Output;

/// <summary>Copies one output stream of a process from its pipe to the log.</summary>
internal sealed class RunOutput(RunKey run, int descriptor, string stream, InstanceLog log)
{
    private readonly LineSplitter _lines = new();

    public RunKey Run => run;

    public int Descriptor => descriptor;

    public InstanceLog Log => log;

    /// <summary>Reads at most one buffer. Returns false if no data is available.</summary>
    public bool Pump(byte[] buffer, DateTimeOffset now)
    {
        var length = Sys.Read(descriptor, buffer, buffer.Length);
        if (length <= 0)
        {
            return false;
        }

        _lines.Take(buffer.AsSpan(0, (int)length), text => log.Add(stream, text, now));
        return true;
    }

    public void End(DateTimeOffset now) => _lines.End(text => log.Add(stream, text, now));
}
