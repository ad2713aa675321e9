using System.Text;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Units;
using Pryvd.Tests.Fuzz;

namespace Pryvd.Tests.Specs.Units;

/// <summary>
/// R11: environment files and command lines are parsed as systemd parses them. Each input is built from fragments whose meaning
/// is known from systemd.exec(5), systemd.service(5) and systemd.syntax(7), so the test needs no parser of its own.
/// </summary>
public sealed class UnitSyntaxTests
{
    private const int Seeds = 400;

    /// <summary>Fragments that have a special meaning in some context.</summary>
    private static readonly string[] Odd = ["a", "b c", "  ", "'", "\"", "\\", "$", "$$", "${A}", "{\"a\": \"b\"}", "it's", "#", ";", "=", "%", "ü", "\t", "export X=1", "`", "~"];

    [Fact]
    public Task A_file_of_variables_gives_what_systemd_gives() => FuzzRuns.EachAsync(Seeds, random =>
    {
        var (file, expected) = (new StringBuilder(), new List<(string, string)>());
        for (var line = 0; line < 6; line++)
        {
            var (text, value) = Value(random);
            _ = random.Next(8) switch
            {
                0 => file.Append("# it's a comment\n"),
                1 => file.Append("  ; \"another\n\n"),
                2 => file.Append("no sign here\n"),
                _ => file.Append(Blank(random)).Append('N').Append(line).Append(Blank(random)).Append('=').Append(text).Append(random.Next(4) == 0 ? "\r\n" : "\n"),
            };
            if (file.ToString().Contains($"N{line}", StringComparison.Ordinal))
            {
                expected.Add(($"N{line}", value));
            }
        }

        if (random.Next(3) == 0)
        {
            // An unclosed quote extends to the end of the file.
            file.Append("OPEN='a\nB=\"b\" ");
            expected.Add(("OPEN", "a\nB=\"b\" "));
        }

        Assert.Equal(expected, VariableFile.Read(file.ToString()).Select(variable => (variable.Name, variable.Value)));
    });

    [Fact]
    public Task A_command_has_the_words_that_systemd_gives_it() => FuzzRuns.EachAsync(Seeds, random =>
    {
        var options = Enumerable.Range(0, random.Next(4)).Select(_ => Word(random, isValue: true)).ToList();
        var words = new List<string>();
        var line = new StringBuilder("/bin/app");
        for (var at = 0; at < 5; at++)
        {
            var word = Word(random, isValue: false);
            (string Text, string[] Meant) next = random.Next(6) switch
            {
                0 => ("$OPTIONS", [.. options.Select(option => Literal(option.Meant))]),
                1 => ("$NONE", []),
                2 => ("\\;", [";"]),
                3 => ("a${ONE}b", ["a${ONE}b"]),
                _ => (word.Text, [Literal(word.Meant)]),
            };
            line.Append(' ').Append(next.Text);
            words.AddRange(next.Meant);
        }

        var assignment = string.Concat(Encoding.UTF8.GetBytes(string.Join(' ', options.Select(option => option.Text))).Select(code => $"\\x{code:x2}"));
        var unit = $"[Service]\nExecStart={line}\nEnvironment=OPTIONS={assignment} ONE=1\n";
        Assert.Equal(["/bin/app", .. words], CommandOf(unit));
    });

    /// <summary>Escapes text so that a component file does not treat it as a variable.</summary>
    private static string Literal(string text) => Model.Components.Placeholders.Escape(text);

    private static IReadOnlyList<string> CommandOf(string unit)
    {
        var component = Assert.Single(UnitFiles.Import("/a.service", unit, new ComposeSurroundings(_ => null, _ => null, _ => null)).Components);
        return Files.One(component.Yaml).Command;
    }

    /// <summary>Generates quoted parts, optionally followed by an unquoted rest in which quotes are literal.</summary>
    private static (string Text, string Value) Value(Random random)
    {
        var (text, value) = (new StringBuilder(Blank(random)), new StringBuilder());
        for (var part = random.Next(3); part > 0; part--)
        {
            var odd = Some(random);
            if (random.Next(2) == 0 && !odd.Contains('\'', StringComparison.Ordinal))
            {
                text.Append('\'').Append(odd).Append('\'');
            }
            else
            {
                text.Append('"').Append(Escaped(odd, "\"\\`$")).Append(random.Next(4) == 0 ? "\\\n" : "").Append('"');
            }

            value.Append(odd);
            text.Append(Blank(random));
        }

        if (random.Next(3) > 0)
        {
            // The rest starts with neither whitespace nor a quote, and does not end with whitespace.
            var rest = $"x{Some(random)}{Some(random)}y";
            text.Append(Escaped(rest, "\\")).Append(random.Next(4) == 0 ? "\\\nz" : "");
            value.Append(rest).Append(text[^1] == 'z' ? "z" : "");
        }

        return (text.Append(Blank(random)).ToString(), value.ToString());
    }

    /// <param name="isValue">Whether the argument is inside a variable's value, where a backslash only escapes the next
    /// character.</param>
    private static (string Text, string Meant) Word(Random random, bool isValue)
    {
        // The leading letter keeps the argument from being read as a variable, a separator or a comment.
        var (text, meant) = (new StringBuilder("w"), new StringBuilder("w"));
        for (var part = random.Next(1, 4); part > 0; part--)
        {
            var odd = Some(random);
            var quote = random.Next(2) == 0 ? '\'' : '"';
            text.Append(quote).Append(Escaped(odd, $"\\{quote}")).Append(quote).Append(isValue ? "\\ " : "\\x20\\163");
            meant.Append(odd).Append(isValue ? " " : " s");
        }

        // In a command, systemd also expands dollar and percent signs, so they must be doubled.
        return (isValue ? text.ToString() : text.Replace("$", "$$").Replace("%", "%%").ToString(), meant.ToString());
    }

    private static string Some(Random random) => Odd[random.Next(Odd.Length)];

    private static string Blank(Random random) => random.Next(3) switch { 0 => " ", 1 => "\t ", _ => "" };

    private static string Escaped(string text, string special) => string.Concat(text.Select(c => special.Contains(c, StringComparison.Ordinal) ? $"\\{c}" : $"{c}"));
}
