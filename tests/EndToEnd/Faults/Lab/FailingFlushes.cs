using EndToEnd.Harness;

namespace EndToEnd.Faults.Lab;

/// <summary>Makes flushes fail, hang or slow down for files whose path contains a given text.</summary>
public sealed class FailingFlushes : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-flush-").FullName;

    public FailingFlushes() =>
        Shell.Run("gcc", "-O2", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o", Library, Shell.Script("failsync.c"));

    public Habitat Habitat =>
        new()
        {
            Environment = new Dictionary<string, string> { ["LD_PRELOAD"] = Library, ["FAILSYNC"] = Trigger },
        };

    private string Library => Path.Combine(_folder, "failsync.so");

    private string Trigger => Path.Combine(_folder, "trigger");

    public void Fail(string path) => SetTrigger(path);

    /// <summary>Makes flushes block until <see cref="Repair"/> is called.</summary>
    public void Hang(string path) => SetTrigger("!" + path);

    /// <summary>Each flush takes two seconds.</summary>
    public void Slow(string path) => SetTrigger("~" + path);

    public void Repair() => File.Delete(Trigger);

    public void Dispose()
    {
        Repair();
        Directory.Delete(_folder, recursive: true);
    }

    private void SetTrigger(string trigger)
    {
        File.WriteAllText(Trigger + ".new", trigger);
        File.Move(Trigger + ".new", Trigger, overwrite: true);
    }
}
