using Pryv.Consensus.Log;

namespace Simulation.Disk;

/// <summary>
/// An in-memory folder that loses in a crash what a real one may lose. Each sector of an unflushed write is lost or kept
/// independently, and only a prefix of the creates, renames and deletes since the last folder flush is kept. The same seed and
/// calls give the same outcome.
/// </summary>
public sealed class SimDisk(int seed) : IDisk
{
    private readonly Random _random = new(seed);
    private readonly List<Action<Dictionary<string, SimFile>>> _pending = [];
    private Dictionary<string, SimFile> _visible = [];
    private Dictionary<string, SimFile> _durable = [];

    public SimDiskFaults Faults { get; } = new();

    /// <summary>The number of crashes so far. Files opened before the last crash can no longer be used.</summary>
    public int Boots { get; private set; }

    public IReadOnlyList<string> List() => [.. _visible.Keys];

    public IDiskFile Create(string name, long size)
    {
        if (_visible.ContainsKey(name))
        {
            throw new DiskException($"Creating {name} failed: the file exists (simulated).");
        }

        Faults.Allocate(name, size);
        var file = new SimFile(size);
        Change(folder => folder[name] = file);
        return new SimFileHandle(this, file, name);
    }

    public IDiskFile Open(string name) => new SimFileHandle(this, Find(name), name);

    public void Rename(string from, string to)
    {
        var file = Find(from);
        Change(folder =>
        {
            folder.Remove(from);
            folder[to] = file;
        });
    }

    public void Delete(string name)
    {
        Find(name);
        Change(folder => folder.Remove(name));
    }

    public void FlushFolder()
    {
        if (Faults.FlushFails())
        {
            throw new DiskException("Flushing the folder failed: input/output error (simulated).");
        }

        _pending.Clear();
        _durable = new(_visible);
    }

    /// <summary>Simulates a power cut. The disk keeps only the data that survived.</summary>
    public void Crash()
    {
        Boots++;
        foreach (var change in _pending.Take(_random.Next(_pending.Count + 1)))
        {
            change(_durable);
        }

        _pending.Clear();
        foreach (var (_, file) in _durable.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            file.Crash(_random);
        }

        _visible = new(_durable);
    }

    /// <summary>Corrupts a file without the program noticing.</summary>
    public void FlipBit(string name, long offset, int bit) => Find(name).FlipBit(offset, bit);

    /// <summary>Flips a random bit in a random file. Does nothing if there are no files.</summary>
    public void FlipSomeBit(Func<int, int> nextBelow)
    {
        if (_visible.Count > 0)
        {
            var (_, file) = _visible.OrderBy(pair => pair.Key, StringComparer.Ordinal).ElementAt(nextBelow(_visible.Count));
            file.FlipBit(nextBelow((int)Math.Max(1, file.Length)), nextBelow(8));
        }
    }

    private void Change(Action<Dictionary<string, SimFile>> change)
    {
        change(_visible);
        _pending.Add(change);
    }

    private SimFile Find(string name) =>
        _visible.TryGetValue(name, out var file)
            ? file
            : throw new DiskException($"Opening {name} failed: no such file (simulated).");
}
