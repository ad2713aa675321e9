using System.Text;
using Pryvd.Specs.Yaml;

namespace Pryvd.Tests.Specs;

/// <summary>Files in the encodings that editors and Windows produce.</summary>
public sealed class FileTextTests
{
    private const string Text = "name: n1\r\ncity: Köln 日本 😀\r\n";

    public static TheoryData<string, bool> Encodings =>
        new()
        {
            { "utf-8", true },
            { "utf-8", false },
            { "utf-16", true },
            { "utf-16BE", true },
        };

    [Theory]
    [MemberData(nameof(Encodings))]
    public void Text_in_any_encoding_of_Unicode_is_the_same_text(string encoding, bool hasBom)
    {
        var writer = Encoding.GetEncoding(encoding);
        byte[] bytes = [.. hasBom ? writer.GetPreamble() : [], .. writer.GetBytes(Text)];

        Assert.Equal((Text, ""), FileText.Decode(bytes));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a")]
    public void Short_texts_are_UTF_8(string text) => Assert.Equal(text, FileText.Decode(Encoding.UTF8.GetBytes(text)).Text);

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void Wide_text_without_a_byte_order_mark_is_refused(string encoding) =>
        Assert.Equal(
            (null, "is not UTF-8 text: it has zero bytes; save it as UTF-8."),
            FileText.Decode(Encoding.GetEncoding(encoding).GetBytes("A=1\n"))
        );

    [Fact]
    public void Another_encoding_is_refused_with_the_line()
    {
        var (text, error) = FileText.Decode(Encoding.Latin1.GetBytes("name: n1\ncity: Köln\n"));

        Assert.Null(text);
        Assert.Equal("is not UTF-8 text: see line 2; save it as UTF-8.", error);
    }
}
