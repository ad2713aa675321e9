using System.Text;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Escapes control characters in terminal output. Names, values and messages are untrusted, and must not be able to move the
/// cursor, change colours or send commands to the terminal. Newlines and tabs are kept.
/// </summary>
internal sealed class SafeWriter(TextWriter terminal) : TextWriter
{
    public override Encoding Encoding => terminal.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => terminal.Write(Visible.Lines(value ?? ""));

    public override void WriteLine(string? value) => Write(value + "\n");

    public override void Flush() => terminal.Flush();
}
