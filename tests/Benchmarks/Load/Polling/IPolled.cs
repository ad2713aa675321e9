using System.Runtime.InteropServices;

namespace Benchmarks.Load.Polling;

/// <summary>A socket reader that a <see cref="PollThread"/> calls, always on its own thread, when data is available.</summary>
internal interface IPolled
{
    SafeHandle Socket { get; }

    /// <summary>
    /// Reads the available data without blocking. Returns false if the peer has closed the connection or reading is finished.
    /// </summary>
    bool Receive();

    /// <summary>Called when polling ends. Closes the socket.</summary>
    void End();
}
