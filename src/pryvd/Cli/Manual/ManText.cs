using System.Text;

namespace Pryvd.Cli.Manual;

/// <summary>Writes a page in the man macros of roff, man(7): headings, paragraphs and terms. Text that roff would interpret is escaped.</summary>
internal sealed class ManText
{
    private readonly StringBuilder _text = new();

    /// <param name="name">The name in `man NAME`.</param>
    /// <param name="section">1 for programs, 5 for files.</param>
    public ManText(string name, int section) =>
        Line($".TH \"{Escape(name.ToUpperInvariant())}\" {section} \"\" pryvd \"pryvd manual\"");

    public ManText Heading(string title) => Line($".SH {Escape(title)}");

    public ManText SubHeading(string title) => Line($".SS {Escape(title)}");

    public ManText Paragraph(string text) => Line(".PP").Line(OneLine(text));

    /// <summary>Adds a definition entry: the term in bold, its argument in italics, and then its description.</summary>
    public ManText Term(string term, string takes, string meaning) =>
        Line(".TP").Line($@"\fB{Escape(term)}\fR{(takes.Length == 0 ? "" : $@" \fI{Escape(takes)}\fR")}").Line(OneLine(meaning));

    /// <summary>Adds preformatted lines.</summary>
    public ManText Example(IEnumerable<string> lines)
    {
        Line(".PP").Line(".RS 4").Line(".EX");
        foreach (var line in lines)
        {
            Line(OneLine(line));
        }

        return Line(".EE").Line(".RE");
    }

    public override string ToString() => _text.ToString();

    private ManText Line(string line)
    {
        _text.Append(line).Append('\n');
        return this;
    }

    /// <summary>
    /// Formats text as one line and escapes a leading dot or apostrophe, which roff would interpret as a command.
    /// </summary>
    private static string OneLine(string text)
    {
        var line = Escape(text.ReplaceLineEndings(" "));
        return line.StartsWith('.') || line.StartsWith('\'') ? @"\&" + line : line;
    }

    private static string Escape(string text) =>
        text.Replace(@"\", @"\e", StringComparison.Ordinal)
            .Replace("-", @"\-", StringComparison.Ordinal)
            .Replace("'", @"\(aq", StringComparison.Ordinal);
}
