namespace Pryvd.Guard.Native;

/// <summary>An eventfd that wakes up another thread's poll.</summary>
internal sealed class WakeUp : IDisposable
{
    private static readonly byte[] _one = BitConverter.GetBytes(1UL);
    private readonly byte[] _count = new byte[sizeof(ulong)];

    public int Descriptor { get; } =
        Sys.EventCounter(0, Sys.CloseOnExec | Sys.NonBlocking) is var counter and >= 0
            ? counter
            : throw new GuardException($"An eventfd could not be created: {Sys.LastError()}.");

    public void Signal() => _ = Sys.Write(Descriptor, _one, _one.Length);

    public void Clear() => _ = Sys.Read(Descriptor, _count, _count.Length);

    public void Dispose() => _ = Sys.Close(Descriptor);
}
