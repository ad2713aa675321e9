using System.Text;
using Pryvd.Model.Projects;

namespace Pryvd.Cli.Formatting;

/// <summary>Writes messages in the terms of a compose project.</summary>
internal sealed class WordingWriter(TextWriter target, ProjectWording wording) : TextWriter
{
    public override Encoding Encoding => target.Encoding;

    public override void Write(char value) => target.Write(value);

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => target.Write(wording.Translate(value ?? ""));

    public override void WriteLine(string? value) => target.WriteLine(wording.Translate(value ?? ""));

    public override void Flush() => target.Flush();
}
