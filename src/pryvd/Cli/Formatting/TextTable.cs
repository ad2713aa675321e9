using System.Text;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Prints a table with headings. In piped output, every row is one line and no cell is truncated. On a narrow terminal, the cells
/// of the widest columns are printed below their row, each with its heading, so that no word is broken. In a two-column table of
/// names and values, long values wrap instead.
/// </summary>
internal sealed class TextTable(params string[] headings)
{
    private const int Unbounded = 16 * 1024 * 1024;
    private const int WideGap = 3;
    private const int NarrowGap = 2;
    private const int Indent = 4;

    /// <summary>
    /// Maximum column width in piped output. A longer cell shifts the rest of its own row instead of widening the column.
    /// </summary>
    private const int MaxAlignedCellWidth = 64;

    private readonly List<string[]> _rows = [];

    public int Count => _rows.Count;

    public TextTable Row(params string[] cells)
    {
        _rows.Add([.. cells.Select(Visible.Sanitize)]);
        return this;
    }

    public void Print(Terminal terminal)
    {
        if (!terminal.OutIsTerminal)
        {
            PrintLines(terminal.Out);
            return;
        }

        if (headings.Length == 2 && Width([0, 1], WideGap) > terminal.Width && Width(0) <= terminal.Width / 2)
        {
            Rendered(terminal, Unbounded, Wrapped(terminal.Width - Width(0) - WideGap).Beside([0, 1], WideGap))
                .ForEach(terminal.Screen.WriteLine);
            return;
        }

        var (beside, gap) = Layout(terminal.Width);
        var below = Enumerable.Range(0, headings.Length).Except(beside).ToList();
        var lines = Rendered(terminal, Unbounded, Beside(beside, gap));
        foreach (var (line, row) in lines.Select((line, number) => (line, number - 1)))
        {
            terminal.Screen.WriteLine(line);
            if (row >= 0)
            {
                PrintBelow(
                    terminal,
                    below
                        .Where(column => _rows[row][column].Length > 0)
                        .Select(column => $"{headings[column]}: {_rows[row][column]}")
                );
            }
        }
    }

    /// <summary>Splits a text into lines at spaces. A word that is longer than the width gets a line of its own.</summary>
    public static IEnumerable<string> Wrap(string text, int width)
    {
        var line = "";
        foreach (var word in text.Split(' '))
        {
            if (line.Length > 0 && WidthOf(line) + 1 + WidthOf(word) > width)
            {
                yield return line;
                line = "";
            }

            line = line.Length == 0 ? word : $"{line} {word}";
        }

        yield return line;
    }

    /// <summary>The number of terminal columns that a text takes. ASCII text avoids loading the Unicode width tables.</summary>
    private static int WidthOf(string text) => Ascii.IsValid(text) ? text.Length : text.GetCellWidth();

    private void PrintLines(TextWriter to)
    {
        var widths = Enumerable.Range(0, headings.Length).Select(column => AlignedWidth(column) + WideGap).ToList();
        foreach (var row in _rows.Prepend(headings))
        {
            to.WriteLine(
                string.Concat(row.Zip(widths, (cell, width) => cell + new string(' ', Math.Max(WideGap, width - WidthOf(cell)))))
                    .TrimEnd()
            );
        }
    }

    /// <summary>Chooses the columns that fit side by side, and the gap between them.</summary>
    private (List<int> Columns, int Gap) Layout(int width)
    {
        var columns = Enumerable.Range(0, headings.Length).ToList();
        if (Width(columns, WideGap) <= width)
        {
            return (columns, WideGap);
        }

        // Count the leading columns that are always printed, even on a narrow terminal: the name column, and the untitled column
        // before it if there is one.
        var names = headings[0].Length == 0 ? 2 : 1;
        columns.RemoveAll(column => column >= names && _rows.All(row => row[column].Length == 0));
        while (columns.Count > names && Width(columns, NarrowGap) > width)
        {
            // Operators scan a table for the state, so that column leaves the row last.
            columns.Remove(columns.Skip(names).MaxBy(column => headings[column] == "STATE" ? 0 : Width(column)));
        }

        return (columns, NarrowGap);
    }

    private int Width(IReadOnlyList<int> columns, int gap) => columns.Sum(column => Width(column)) + ((columns.Count - 1) * gap);

    private int Width(int column) => _rows.Select(row => row[column]).Append(headings[column]).Max(WidthOf);

    private int AlignedWidth(int column) =>
        _rows
            .Prepend(headings)
            .Select(row => WidthOf(row[column]))
            .Where(width => width <= MaxAlignedCellWidth)
            .DefaultIfEmpty()
            .Max();

    private Table Beside(IReadOnlyList<int> columns, int gap)
    {
        var table = new Table().NoBorder();
        foreach (var column in columns)
        {
            table.AddColumn(
                new TableColumn(new Text(headings[column], new Style(decoration: Decoration.Bold))).PadLeft(0).PadRight(gap)
            );
        }

        _rows.ForEach(row => table.AddRow(columns.Select(column => new Text(row[column], StyleOf(row[column])))));
        return table;
    }

    /// <summary>
    /// Wraps the second column of a two-column table into additional rows. Words are never split, so that they can be copied.
    /// </summary>
    private TextTable Wrapped(int width)
    {
        var wrapped = new TextTable(headings);
        foreach (var row in _rows)
        {
            wrapped._rows.AddRange(Wrap(row[1], width).Select((line, number) => new[] { number == 0 ? row[0] : "", line }));
        }

        return wrapped;
    }

    /// <summary>
    /// Prints the cells that did not fit into their row on the lines below that row, several cells per line if they fit.
    /// </summary>
    private static void PrintBelow(Terminal terminal, IEnumerable<string> cells)
    {
        var lines = new List<string>();
        foreach (var cell in cells)
        {
            if (lines.Count > 0 && WidthOf(lines[^1]) + WideGap + WidthOf(cell) <= terminal.Width - Indent)
            {
                lines[^1] += new string(' ', WideGap) + cell;
            }
            else
            {
                lines.Add(cell);
            }
        }

        lines
            .SelectMany(line => Rendered(terminal, terminal.Width, new Padder(new Text(line), new Padding(Indent, 0, 0, 0))))
            .ToList()
            .ForEach(line => terminal.Screen.WriteLine(line));
    }

    private static List<string> Rendered(Terminal terminal, int width, IRenderable what)
    {
        var text = new StringWriter();
        var console = AnsiConsole.Create(
            new AnsiConsoleSettings
            {
                Ansi = terminal.Colours ? AnsiSupport.Yes : AnsiSupport.No,
                ColorSystem = terminal.Colours ? ColorSystemSupport.Standard : ColorSystemSupport.NoColors,
                Interactive = InteractionSupport.No,
                Out = new AnsiConsoleOutput(text),
            }
        );
        console.Profile.Width = width;
        console.Write(what);
        return [.. text.ToString().TrimEnd('\n').Split('\n').Select(line => line.TrimEnd())];
    }

    private static Style StyleOf(string cell) =>
        cell switch
        {
            "ready" or "usable" or "running" or "healthy" => new Style(Color.Green),
            "unreachable"
            or "dead"
            or "expired"
            or "stopped"
            or "unhealthy"
            or "failed"
            or "crash_loop"
            or "gave_up"
            or "data_lost"
            or "fenced"
            or "unknown" => new Style(Color.Red),
            "degraded"
            or "commissioning"
            or "draining"
            or "maintenance"
            or "decommissioning"
            or "joining"
            or "deleting"
            or "pending"
            or "fetching"
            or "preparing"
            or "starting"
            or "backoff" => new Style(Color.Yellow),
            _ => Style.Plain,
        };
}
