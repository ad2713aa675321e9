using System.Globalization;
using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Store;

namespace Benchmarks.Storing;

/// <summary>
/// Measures the cost of writing a variable to the replicated state of one node, without network and log: the CPU time and
/// allocations of the apply thread and of the thread that writes rows.
/// </summary>
internal sealed class StateBench(BenchOptions options, TextWriter output)
{
    private const int Writes = 200_000;
    private const int Keys = 3_200;

    /// <summary>The typical batch size with 64 clients.</summary>
    private const int Batch = 24;

    /// <summary>
    /// Buffers about as much as a few thousand writes per second produce in the one second that rows normally stay pending.
    /// </summary>
    private static readonly StoreOptions Waiting = new() { MaxWriteDelay = TimeSpan.FromMinutes(10), MaxPendingBytes = 8 << 20 };

    public Task RunAsync()
    {
        output.WriteLine($"{Writes:N0} writes of 256 bytes to {Keys:N0} variables, {Batch} a batch; for each write:");
        output.WriteLine($"{"apply", 10} {"write", 10} {"both", 10} {"allocated", 12} {"collections", 14}");
        var log = Log();
        for (var round = 0; round < options.Pairs; round++)
        {
            output.WriteLine(Round(log));
        }

        return Task.CompletedTask;
    }

    private string Round(List<Entry> log)
    {
        var folder = Directory.CreateDirectory(Path.Combine(options.Directory, $"state-{Environment.ProcessId}")).FullName;
        try
        {
            using var store = StateStore.Open(folder, Waiting);
            store.ApplyBatch(log[..1]);
            var (applying, writing) = (Thread("self"), Thread("state-writer"));
            var (applied, written, allocated, collected) = (
                applying(),
                writing(),
                GC.GetTotalAllocatedBytes(precise: true),
                Collections()
            );
            for (var done = 1; done < log.Count; done += Batch)
            {
                store.ApplyBatch(log.GetRange(done, Math.Min(Batch, log.Count - done)));
            }

            applied = applying() - applied;
            store.Checkpoint();
            if (store.Read().State.Vars.Count != Keys)
            {
                throw new BenchException($"only {store.Read().State.Vars.Count} variables were written");
            }

            written = writing() - written;
            allocated = GC.GetTotalAllocatedBytes(precise: true) - allocated;
            var collections = string.Join('/', Collections().Zip(collected, (after, before) => after - before));
            return $"{Each(applied)} {Each(written)} {Each(applied + written)} {allocated / Writes, 10:N0} B {collections, 14}";
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Returns the number of garbage collections per generation.</summary>
    private static int[] Collections() => [GC.CollectionCount(0), GC.CollectionCount(1), GC.CollectionCount(2)];

    private static string Each(TimeSpan time) => $"{time.TotalMicroseconds / Writes, 7:F2} µs";

    /// <summary>Returns a function that reads the CPU time of the named thread of this process.</summary>
    private static Func<TimeSpan> Thread(string name)
    {
        var file =
            name == "self"
                ? "/proc/thread-self/schedstat"
                : Path.Combine(
                    Directory
                        .GetDirectories("/proc/self/task")
                        .Last(task => File.ReadAllText(Path.Combine(task, "comm")).Trim() == name),
                    "schedstat"
                );
        return () =>
            TimeSpan.FromMicroseconds(long.Parse(File.ReadAllText(file).Split(' ')[0], CultureInfo.InvariantCulture) / 1_000.0);
    }

    private static List<Entry> Log()
    {
        var random = new Random(1);
        var value = ByteString.CopyFromUtf8($"\"{new string('v', 254)}\"");
        var log = new List<Entry>(Writes + 1) { EntryOf(1, new CommandEnvelope { BootstrapCluster = Bootstrap() }) };
        for (var index = 2; index < Writes + 2; index++)
        {
            log.Add(
                EntryOf(
                    index,
                    new CommandEnvelope
                    {
                        RequestId = Convert.ToHexStringLower(Bytes(random, 16)),
                        RequestIndex = Math.Max(1, index - random.Next(1, 64)),
                        SetVars = new SetVars
                        {
                            Writes =
                            {
                                new VarWrite
                                {
                                    Scope = "cluster",
                                    Key = $"bench/{random.Next(Keys)}",
                                    Json = value,
                                },
                            },
                        },
                    }
                )
            );
        }

        return log;
    }

    private static byte[] Bytes(Random random, int count)
    {
        var bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }

    private static Entry EntryOf(long index, CommandEnvelope envelope)
    {
        (envelope.Version, envelope.TimeMs, envelope.Cause) = (1, 1_800_000_000_000 + index, "var set");
        envelope.Actor = new Actor
        {
            Node = "n1",
            Uid = 0,
            Pid = 4_242,
        };
        return new Entry(new LogIndex(index), new Term(1), EntryKind.Command, envelope.ToByteArray());
    }

    private static BootstrapCluster Bootstrap() =>
        new()
        {
            ClusterId = "bench",
            Name = "bench",
            ClusterVersion = 1,
            Node = new NodeRecord
            {
                Id = "id1",
                Name = "n1",
                Address = "n1:7411",
                Member = "1",
                Role = "auto",
                CommandVersion = 1,
                Certificate = Certificate(),
            },
            AuthorityCertificate = ByteString.CopyFromUtf8("authority"),
            WrappedKeys = ByteString.CopyFromUtf8("wrapped"),
            RecoveryPublicKey = ByteString.CopyFromUtf8("recovery"),
        };

    private static CertificateRecord Certificate() =>
        new()
        {
            Serial = "01",
            KeyHash = ByteString.CopyFrom(new byte[32]),
            Der = ByteString.CopyFromUtf8("der"),
        };
}
