using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Output;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Agent.Logs;

/// <summary>
/// Reads the journal output of a systemd unit, across restarts of the unit. Retention is determined by journald's settings.
/// </summary>
internal sealed class JournalReader(string unit)
{
    private const int BufferBytes = 64 << 10;
    private const int MaxEntryBytes = 1 << 20;
    private const int MicrosecondsPerMs = 1_000;
    private const int MaxCursorLength = 1_024;

    /// <summary>
    /// Journal field with the id that systemd assigns to each start of a unit. The field is missing if the unit exited before
    /// journald processed the line.
    /// </summary>
    private const string RunField = "_SYSTEMD_INVOCATION_ID";

    /// <summary>
    /// Journal field that identifies the output stream of a process started by systemd. Only entries that a process wrote to its
    /// standard output or standard error have this field.
    /// </summary>
    private const string StreamField = "_STREAM_ID";

    private const string UnitField = "_SYSTEMD_UNIT";

    /// <summary>
    /// Stream name for all journal lines, because journald does not distinguish standard output from standard error.
    /// </summary>
    private const string BothStreams = "journal";

    /// <summary>Streams the unit's log lines.</summary>
    /// <param name="tail">Number of last lines, or 0 for all retained lines.</param>
    /// <param name="follow">Whether to continue until cancelled.</param>
    /// <param name="after">
    /// The journal cursor after which reading resumes, or empty for none. If a cursor is given, the tail parameter is ignored.
    /// </param>
    /// <exception cref="DriverException">The journal cannot be read.</exception>
    public async IAsyncEnumerable<LogLines> ReadAsync(
        int tail,
        bool follow,
        string after,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        using var journalctl = Start(Arguments($"{UnitField}={unit}", tail, follow, after));
        try
        {
            var stderr = journalctl.StandardError.ReadToEndAsync(ct);
            await foreach (var lines in LinesAsync(journalctl.StandardOutput.BaseStream, ct))
            {
                yield return lines;
            }

            await journalctl.WaitForExitAsync(ct);
            if (journalctl.ExitCode != 0)
            {
                throw new DriverException($"The journal of {unit} cannot be read: {(await stderr).Trim()}");
            }
        }
        finally
        {
            journalctl.Kill();
        }
    }

    /// <summary>Whether the text is a syntactically valid journal cursor. Does not check that the cursor exists.</summary>
    public static bool IsCursor(string text) =>
        text.Length is > 0 and <= MaxCursorLength && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '=' or ';' or '-' or '_');

    /// <summary>
    /// Parses one entry of journalctl's JSON output. journalctl writes text that is not valid UTF-8 as an array of bytes.
    /// </summary>
    internal static (LogLine Line, string Cursor, JournalRun Run, string Unit) LineOf(ReadOnlySpan<byte> entry)
    {
        var reader = new Utf8JsonReader(entry);
        using var document = JsonDocument.ParseValue(ref reader);
        var fields = document.RootElement;
        var line = new LogLine
        {
            TimeMs =
                long.Parse(fields.GetProperty("__REALTIME_TIMESTAMP").GetString() ?? "0", CultureInfo.InvariantCulture)
                / MicrosecondsPerMs,
            Stream = BothStreams,
            Text = fields.TryGetProperty("MESSAGE", out var message) ? TextOf(message) : ByteString.Empty,
        };
        return (
            line,
            TextOf(fields, "__CURSOR"),
            new JournalRun(TextOf(fields, RunField), TextOf(fields, StreamField)),
            TextOf(fields, UnitField)
        );
    }

    /// <summary>
    /// Returns the sequence number in a journald cursor, from a field such as <c>i=4e</c>, or 0 if there is none.
    /// </summary>
    internal static long NumberOf(string cursor) =>
        cursor.Split(';').FirstOrDefault(part => part.StartsWith("i=", StringComparison.Ordinal)) is { } part
        && long.TryParse(part.AsSpan(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
            ? number
            : 0;

    /// <summary>
    /// Builds the arguments of journalctl. See <see cref="ReadAsync"/> for the tail, follow and after parameters.
    /// </summary>
    /// <param name="match">Selects the entries, as <c>FIELD=VALUE</c>.</param>
    /// <param name="includeLongEntries">
    /// Whether to read long entries in full. If false, entries larger than 4 KiB are returned without their text.
    /// </param>
    internal static IReadOnlyList<string> Arguments(
        string match,
        int tail,
        bool follow,
        string after,
        bool includeLongEntries = true
    )
    {
        // Selects entries with a field match, so that only the output of the unit's processes is returned. The -u option of
        // journalctl would also return systemd's own messages about the unit.
        List<string> arguments =
        [
            "--quiet",
            "--no-pager",
            "--output=json",
            $"--output-fields=MESSAGE,{RunField},{StreamField},{UnitField}",
            match,
        ];
        if (includeLongEntries)
        {
            arguments.Add("--all");
        }

        arguments.Add(
            tail > 0 && after.Length == 0 ? string.Create(CultureInfo.InvariantCulture, $"--lines={tail}") : "--no-tail"
        );
        if (after.Length > 0)
        {
            arguments.Add($"--after-cursor={after}");
        }

        if (follow)
        {
            // Without --merge, journalctl --follow shows only the current boot, and inside a container it often shows nothing.
            // --merge also includes the journals of other machines, so entries are filtered by this machine's id.
            arguments.AddRange(["--follow", "--merge", $"_MACHINE_ID={File.ReadAllText("/etc/machine-id").Trim()}"]);
        }

        return arguments;
    }

    /// <exception cref="DriverException">journalctl cannot be run.</exception>
    internal static Process Start(IEnumerable<string> arguments)
    {
        try
        {
            return new ChildProcess(["journalctl", .. arguments]).Start(Pipes.Output | Pipes.Errors);
        }
        catch (Win32Exception missing)
        {
            throw new DriverException(
                $"journalctl cannot be run on this node; it is needed to read the output of components with 'driver: systemd': {missing.Message}",
                missing
            );
        }
    }

    private static string TextOf(JsonElement fields, string name) =>
        fields.TryGetProperty(name, out var text) ? text.GetString() ?? "" : "";

    private static ByteString TextOf(JsonElement message) =>
        message.ValueKind switch
        {
            JsonValueKind.String => ByteString.CopyFrom(message.GetString() ?? "", Encoding.UTF8),
            JsonValueKind.Array => ByteString.CopyFrom([.. message.EnumerateArray().Select(item => item.GetByte())]),
            _ => ByteString.Empty,
        };

    private static async IAsyncEnumerable<LogLines> LinesAsync(Stream entries, [EnumeratorCancellation] CancellationToken ct)
    {
        var buffer = new byte[BufferBytes];
        var cutter = new LineSplitter(MaxEntryBytes);
        JournalRun? run = null;
        while (await entries.ReadAsync(buffer, ct) is var length and > 0)
        {
            var lines = new LogLines();
            cutter.Take(buffer.AsSpan(0, length), entry =>
            {
                (var line, lines.Position, var lineRun, _) = LineOf(entry);
                if (run?.DiffersFrom(lineRun) == true)
                {
                    lines.Lines.Add(
                        new LogLine
                        {
                            TimeMs = line.TimeMs,
                            Stream = InstanceLog.OwnStream,
                            Text = ByteString.CopyFromUtf8(LogNotices.StartsAgain),
                        }
                    );
                }

                run = lineRun;
                lines.Lines.Add(line);
            });
            if (lines.Lines.Count > 0)
            {
                yield return lines;
            }
        }
    }
}

/// <summary>Identifies which start of a unit wrote a journal line. Either id may be empty.</summary>
/// <param name="Invocation">The systemd invocation id.</param>
/// <param name="Stream">Id of one process's output stream.</param>
internal readonly record struct JournalRun(string Invocation, string Stream)
{
    /// <summary>
    /// Whether the unit restarted between this journal line and the next one. If either line has no invocation id, the output
    /// stream ids are compared instead. A new stream id implies a restart, because the unit runs only one program.
    /// </summary>
    public bool DiffersFrom(JournalRun next) =>
        Invocation.Length > 0 && next.Invocation.Length > 0
            ? Invocation != next.Invocation
            : Stream.Length > 0 && next.Stream.Length > 0 && Stream != next.Stream;
}
