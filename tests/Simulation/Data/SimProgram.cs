using System.Globalization;
using Microsoft.Win32.SafeHandles;
using Pryvd.Agent.Drivers;

namespace Simulation.Data;

/// <summary>A running instance. Like a real process it keeps its file open, whatever happens to the folder.</summary>
internal sealed class SimProgram(StartRequest request, string home, long startedMs) : IDisposable
{
    private readonly SafeFileHandle _file = DataFile.Open(home);

    public StartRequest Request => request;

    /// <summary>Whether the program never becomes healthy, so that no client reaches it.</summary>
    public bool IsUnhealthy { get; init; }

    public int Format { get; } = FormatOf(request.Command);

    public DataFile Data { get; private set; } = DataFile.Read(home);

    /// <summary>The cluster's time of the start, as long as the data has been frozen ever since; otherwise null.</summary>
    public long? FrozenSinceStartMs { get; private set; } = DataFile.Read(home).IsFrozen ? startedMs : null;

    public static int FormatOf(IReadOnlyList<string> command) => int.Parse(command[1], CultureInfo.InvariantCulture);

    public void Save(DataFile data)
    {
        FrozenSinceStartMs = data.IsFrozen ? FrozenSinceStartMs : null;
        Data = data;
        data.WriteTo(_file);
    }

    public void Dispose() => _file.Dispose();
}
