namespace EndToEnd.Faults.Recording;

/// <summary>One operation on a variable as its client observed it. Times are stopwatch timestamps.</summary>
/// <param name="Key">The variable's number.</param>
/// <param name="IsWrite">True if <paramref name="Value"/> was written, false if it was read.</param>
/// <param name="Value">Unique for each write. 0 means that the variable was never written.</param>
/// <param name="Version">The version that was written or read, or null if there was no response.</param>
/// <param name="Start">When the request was sent.</param>
/// <param name="End">When the response arrived, or <see cref="long.MaxValue"/> if there was none.</param>
/// <param name="Client">The client and the node, for failure messages.</param>
public sealed record ObservedOperation(int Key, bool IsWrite, long Value, long? Version, long Start, long End, string Client);
