using Pryv.V1;
using Pryvd.Cli.Client;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Shows the state of instances. On a terminal each instance has one line that is updated in place; otherwise each change prints
/// a new line.
/// </summary>
internal sealed class InstanceLines(Call call)
{
    private const string ClearLine = "\u001b[K";

    /// <summary>Maximum number of lines that are updated in place. Additional lines could scroll off the screen.</summary>
    private const int MaxLinesInPlace = 20;

    private readonly SortedDictionary<string, string> _lines = new(StringComparer.Ordinal);
    private int _onScreen;

    /// <summary>Prints the instances whose state has changed.</summary>
    /// <param name="instances">All watched instances. A previously shown instance that is now missing is shown as
    /// removed.</param>
    public void Show(IEnumerable<Instance> instances) =>
        Show(
            instances
                .Where(instance => instance.Node != "")
                .ToDictionary(
                    instance => instance.Id,
                    instance => ComponentFormatter.Line(call, instance),
                    StringComparer.Ordinal
                )
        );

    /// <param name="lines">The current line of everything that is watched, by name.</param>
    public void Show(Dictionary<string, string> lines)
    {
        _lines.Keys.Except(lines.Keys).ToList().ForEach(removed => lines[removed] = $"{call.NameOf(removed)}  removed");
        var changed = lines
            .Where(line => _lines.GetValueOrDefault(line.Key) != line.Value)
            .OrderBy(line => line.Key, StringComparer.Ordinal)
            .ToList();
        if (call.Output.IsJson || changed.Count == 0)
        {
            return;
        }

        changed.ForEach(line => _lines[line.Key] = line.Value);
        if (call.Terminal.Colours && _lines.Count <= MaxLinesInPlace)
        {
            Redraw();
        }
        else
        {
            changed.ForEach(line => call.Terminal.Screen.WriteLine(Visible.Sanitize(line.Value)));
        }
    }

    /// <summary>
    /// Ends the in-place updating of the lines on screen. Call this when other output is printed, so that the next update appears
    /// below that output.
    /// </summary>
    public void Leave() => _onScreen = 0;

    private void Redraw()
    {
        var up = _onScreen > 0 ? $"\u001b[{_onScreen}A" : "";
        var lines = _lines
            .Values.Select(line => Visible.Sanitize(line))
            .Select(line => $"{(line.Length < call.Terminal.Width ? line : line[..(call.Terminal.Width - 1)])}{ClearLine}\n");
        call.Terminal.Screen.Write(up + string.Concat(lines));
        call.Terminal.Screen.Flush();
        _onScreen = _lines.Count;
    }
}
