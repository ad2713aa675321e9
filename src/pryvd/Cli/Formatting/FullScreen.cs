namespace Pryvd.Cli.Formatting;

/// <summary>
/// A page that is repainted in place on the terminal's alternate screen. Disposing restores the previous screen.
/// </summary>
internal sealed class FullScreen : IDisposable
{
    private const string EnterAlternateScreen = "\u001b[?1049h\u001b[?25l";
    private const string LeaveAlternateScreen = "\u001b[?25h\u001b[?1049l";
    private const string CursorHome = "\u001b[H";
    private const string ClearRestOfLine = "\u001b[K";
    private const string ClearRestOfScreen = "\u001b[J";

    private readonly Terminal _terminal;

    public FullScreen(Terminal terminal)
    {
        _terminal = terminal;
        terminal.Screen.Write(EnterAlternateScreen);
    }

    /// <param name="print">
    /// Prints the page. Lines that do not fit on the screen are replaced by the number of omitted lines.
    /// </param>
    public void Paint(Action<Terminal> print)
    {
        var text = new StringWriter();
        print(_terminal with { Out = text });
        var lines = text.ToString().TrimEnd('\n').Split('\n').ToList();
        if (lines.Count > _terminal.Height)
        {
            lines =
            [
                .. lines.Take(_terminal.Height - 1),
                $"({lines.Count - _terminal.Height + 1} more lines; enlarge the window to see them)",
            ];
        }

        _terminal.Screen.Write(CursorHome + string.Join(ClearRestOfLine + "\n", lines) + ClearRestOfLine + ClearRestOfScreen);
    }

    public void Dispose() => _terminal.Screen.Write(LeaveAlternateScreen);
}
