using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Formatting;

/// <summary>Prints a result as a JSON document, or as lines and tables.</summary>
internal sealed class Output(Terminal terminal, bool isJson)
{
    private readonly ArrayBufferWriter<byte> _batch = new();
    private bool _isInBatch;

    public bool IsJson { get; } = isJson;

    /// <summary>Whether long values are printed in full, which is the case when the output is not a terminal.</summary>
    public bool IsUntruncated => !terminal.OutIsTerminal;

    public void Print(JsonNode json, TextTable table, string whenEmpty) => Print(() => json, table, whenEmpty);

    /// <param name="json">Builds the JSON form, which is skipped if a table is printed.</param>
    public void Print(Func<JsonNode> json, TextTable table, string whenEmpty)
    {
        if (IsJson)
        {
            terminal.Out.WriteLine(JsonText.Document(json()));
        }
        else if (table.Count == 0)
        {
            Report.Note(terminal, whenEmpty);
        }
        else
        {
            table.Print(terminal);
        }
    }

    public void Print(JsonNode json, params string[] lines)
    {
        if (IsJson)
        {
            terminal.Out.WriteLine(JsonText.Document(json));
            return;
        }

        foreach (var line in lines)
        {
            terminal.Out.WriteLine(line);
        }
    }

    /// <summary>Prints one item of a stream.</summary>
    public void Item(JsonNode json, string line) => terminal.Out.WriteLine(IsJson ? JsonText.Line(json) : Visible.Sanitize(line));

    /// <summary>Prints a line of process output unchanged, except that harmful characters are escaped on a terminal.</summary>
    /// <param name="json">Builds the JSON form lazily, because that is more expensive than printing the line.</param>
    /// <param name="head">Text to print before the line.</param>
    /// <param name="line">The line without its newline.</param>
    public void Line(Func<JsonNode> json, string head, ReadOnlySpan<byte> line)
    {
        Line(IsJson ? JsonText.Line(json()) : head, IsJson ? [] : line);
    }

    /// <summary>Prints a line that is already in the requested format.</summary>
    public void Line(string head, ReadOnlySpan<byte> line)
    {
        if (_isInBatch)
        {
            var target = _batch.GetSpan(Encoding.UTF8.GetMaxByteCount(head.Length) + line.Length + 1);
            var length = head.Length == 0 ? 0 : Encoding.UTF8.GetBytes(head, target);
            line.CopyTo(target[length..]);
            target[length + line.Length] = (byte)'\n';
            _batch.Advance(length + line.Length + 1);
        }
        else if (!IsJson && terminal.Pipe is { } pipe)
        {
            pipe.Write([.. Encoding.UTF8.GetBytes(head), .. line, (byte)'\n']);
        }
        else
        {
            terminal.Out.WriteLine(IsJson ? head : Visible.Line(head + Encoding.UTF8.GetString(line)));
        }
    }

    /// <summary>
    /// Collects many lines and writes them to a pipe in one write, which is much faster than writing each line separately.
    /// </summary>
    /// <param name="print">Prints the lines, and must print nothing else.</param>
    public void Batch(Action print)
    {
        if (terminal.Pipe is not { } pipe)
        {
            print();
            return;
        }

        _batch.ResetWrittenCount();
        _isInBatch = true;
        try
        {
            print();
        }
        finally
        {
            _isInBatch = false;
        }

        pipe.Write(_batch.WrittenSpan);
    }

    /// <summary>
    /// If the reply came from a node's local state, which may be outdated, prints a note that says how old that state is. JSON
    /// output contains the age as a field instead.
    /// </summary>
    public void Age(ReadInfo? info)
    {
        if (!IsJson && info is { Stale: true })
        {
            var age = info.AgeMs < 0 ? "of unknown age" : $"{DurationText.Format(TimeSpan.FromMilliseconds(info.AgeMs))} old";
            Report.Note(terminal, $"read from this node's local state, {age} (index {info.AppliedIndex}).");
        }
    }

    public string Time(long milliseconds) => Times.Local(milliseconds, terminal.Zone);
}
