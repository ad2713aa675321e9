using System.Text.Json;
using System.Text.Json.Serialization;

namespace Benchmarks.Report;

/// <summary>Writes machine-readable results as JSON Lines. Each line is keyed by its kind and is flushed immediately.</summary>
internal sealed class JsonLines : IDisposable
{
    private static readonly JsonSerializerOptions Format = new(JsonSerializerDefaults.Web)
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };
    private readonly StreamWriter _writer;

    public JsonLines(string folder, DateTimeOffset now)
    {
        Directory.CreateDirectory(folder);
        Path = System.IO.Path.Combine(folder, $"bench-{now:yyyyMMdd-HHmmss}.jsonl");
        _writer = new StreamWriter(Path) { AutoFlush = true };
    }

    public string Path { get; }

    public void Write<T>(string kind, T content) =>
        _writer.WriteLine(JsonSerializer.Serialize(new Dictionary<string, object?> { [kind] = content }, Format));

    public void Dispose() => _writer.Dispose();
}
