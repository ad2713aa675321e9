namespace Pryvd.Mirror;

/// <summary>The mirror blocks in system calls, so it uses threads of its own and no pool.</summary>
internal static class Threads
{
    public static Thread Start(string name, Action work)
    {
        var thread = new Thread(work.Invoke) { Name = name, IsBackground = true };
        thread.Start();
        return thread;
    }
}
