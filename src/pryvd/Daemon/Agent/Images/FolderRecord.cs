using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>
/// What deploys have sent to one data folder or written file. The fingerprints and the bundle's hash stay in the files that
/// older versions read.
/// </summary>
internal sealed partial class FolderRecord
{
    /// <summary>The key of the bundle's hash among the paths of a folder, which are never empty.</summary>
    private const string BundleKey = "";

    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private static readonly Lock[] Locks = [.. Enumerable.Range(0, 64).Select(_ => new Lock())];

    private readonly string _sentPath;
    private readonly string _statePath;
    private readonly bool _isFile;

    /// <param name="homePath">The folder or file within the instance's data folder, with a leading slash.</param>
    public FolderRecord(string home, string homePath, bool isFile)
    {
        _sentPath = isFile ? HashFileOf(home, homePath) : HomeState.PathOf(home, "bundles", homePath);
        (_statePath, _isFile) = (HomeState.PathOf(home, "folders", homePath), isFile);
        State = ReadState();
        var sent = isFile ? ReadHash() : HomeState.Read(_sentPath) ?? [];
        Content = !isFile && sent.Remove(BundleKey, out var bundle) ? bundle : "";
        var adopted = State.Adopted.ToHashSet(StringComparer.Ordinal);
        Sent = sent
            .Keys.Union(State.Fetches.Keys)
            .ToDictionary(
                path => path,
                path => new SentFile(
                    sent.GetValueOrDefault(path, MountedFile.Absent),
                    State.Fetches.GetValueOrDefault(path, ""),
                    adopted.Contains(path)
                )
            );
    }

    public Dictionary<string, SentFile> Sent { get; }

    /// <summary>The hash of the bundle whose changes the folder has.</summary>
    public string Content { get; set; }

    public FolderState State { get; set; }

    /// <summary>Keeps a command and a starting container from changing the same data folder at once.</summary>
    public static Lock LockOf(string home) => Locks[(uint)home.GetHashCode(StringComparison.Ordinal) % Locks.Length];

    public static string HashFileOf(string home, string homePath) =>
        $"{home}/{HomeState.Folder}/{homePath[1..].Replace('/', '~')}";

    public SentFile SentOf(string path) => Sent.GetValueOrDefault(path, SentFile.None);

    /// <summary>Forgets version numbers that mean nothing here, because the data comes from another component or an earlier life.</summary>
    public void BelongTo(string component, long version)
    {
        if (State.Component != component || State.Version > version)
        {
            State = State with
            {
                Component = component,
                Version = 0,
                JournalFrom = long.MaxValue,
                Journal = [],
                CoversNext = false,
            };
        }
    }

    public void Save()
    {
        var sent = Sent.Where(item => item.Value.Fingerprint != MountedFile.Absent)
            .ToDictionary(item => item.Key, item => item.Value.Fingerprint);
        if (!_isFile)
        {
            sent[BundleKey] = Content;
            HomeState.Write(_sentPath, sent);
        }
        else if (sent.TryGetValue("", out var fingerprint))
        {
            DurableFile.Write(_sentPath, System.Text.Encoding.ASCII.GetBytes(MountedFile.HashOf(fingerprint)), Private);
        }
        else
        {
            File.Delete(_sentPath);
        }

        SaveState();
    }

    public void SaveState()
    {
        State = State with
        {
            Fetches = Sent.Where(item => item.Value.Fetch.Length > 0).ToDictionary(item => item.Key, item => item.Value.Fetch),
            Adopted = [.. Sent.Where(item => item.Value.IsAdopted).Select(item => item.Key)],
        };
        Directory.CreateDirectory(Path.GetDirectoryName(_statePath)!);
        DurableFile.Write(_statePath, JsonSerializer.SerializeToUtf8Bytes(State, StateFormat.Default.FolderState), Private);
    }

    private Dictionary<string, string> ReadHash() =>
        File.Exists(_sentPath)
            ? new() { [""] = MountedFile.FingerprintOfFile(File.ReadAllText(_sentPath), isExecutable: false) }
            : [];

    private FolderState ReadState()
    {
        try
        {
            return (
                File.Exists(_statePath)
                    ? JsonSerializer.Deserialize(File.ReadAllBytes(_statePath), StateFormat.Default.FolderState)
                    : null
            ) ?? FolderState.None;
        }
        catch (JsonException)
        {
            // Without a record, differing files stay and are named.
            return FolderState.None;
        }
    }

    [JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
    [JsonSerializable(typeof(FolderState))]
    private sealed partial class StateFormat : JsonSerializerContext;
}

/// <param name="Version">The content of this version and all earlier ones must not be applied any more.</param>
/// <param name="CoversNext">Whether that also holds for the next version, whose written file a command has already sent.</param>
/// <param name="IsComplete">Whether the record is as old as the folder, so that a path without a record was never sent.</param>
/// <param name="JournalFrom">The earliest version to which the journal leads back.</param>
internal sealed record FolderState(
    string Component,
    long Version,
    bool CoversNext,
    bool IsComplete,
    long JournalFrom,
    IReadOnlyList<JournalEntry> Journal,
    Dictionary<string, string> Fetches,
    IReadOnlyList<string> Adopted
)
{
    public static FolderState None => new("", 0, CoversNext: false, IsComplete: false, long.MaxValue, [], [], []);
}

/// <summary>One list of edits, with the files that they replaced.</summary>
/// <param name="Number">The name of its folder.</param>
/// <param name="Version">The version that the edits belong to.</param>
internal sealed record JournalEntry(long Number, long Version);
