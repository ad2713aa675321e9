using Pryvd.Hosting;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Hosting;

/// <summary>Tests the ownership checks and the version marker of the data folder.</summary>
public sealed class DataFolderTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    [Fact]
    public void A_folder_is_created_for_its_owner_only_and_accepted_again()
    {
        DataFolderCheck.Prepare(folder.In("data"));
        DataFolderCheck.Prepare(folder.In("data"));

        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
            File.GetUnixFileMode(folder.In("data"))
        );
    }

    [Theory]
    [InlineData(0x1e8)]
    [InlineData(0x1c4)]
    [InlineData(0x1ff)]
    public void A_folder_that_is_open_to_others_is_refused_with_what_to_do(int mode)
    {
        Directory.CreateDirectory(folder.In("data"));
        File.SetUnixFileMode(folder.In("data"), (UnixFileMode)mode);
        Directory.CreateSymbolicLink(folder.In("link"), folder.In("data"));

        Assert.Contains(
            "chmod 700",
            Assert.Throws<StartupException>(() => DataFolderCheck.Prepare(folder.In("data"))).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "chmod 700",
            Assert.Throws<StartupException>(() => DataFolderCheck.Prepare(folder.In("link"))).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_folder_that_others_may_only_traverse_is_accepted()
    {
        Directory.CreateDirectory(folder.In("data"));
        File.SetUnixFileMode(folder.In("data"), (UnixFileMode)0b111_001_001);

        DataFolderCheck.Prepare(folder.In("data"));
    }

    [Fact]
    public void A_folder_owned_by_another_user_is_rejected()
    {
        var stat = new FileStat(1000, 1000, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

        Assert.Contains("chown -R 7 /d", DataFolderCheck.FindError("/d", stat, 7)!, StringComparison.Ordinal);
        Assert.Null(DataFolderCheck.FindError("/d", stat, 1000));
    }

    [Fact]
    public void Each_version_marks_the_folder_as_its_own()
    {
        DataVersion.Claim(folder.Path, "1.0.0");
        DataVersion.Claim(folder.Path, "1.1.0");

        Assert.Equal($$"""{"format":{{DataVersion.Format}},"program":"1.1.0"}""", File.ReadAllText(folder.In("version")));
    }

    [Fact]
    [Trait("requirement", "M13")]
    public void M13_data_in_a_newer_format_is_rejected_unchanged_and_both_remedies_are_named()
    {
        var marker = $$"""{"format":{{DataVersion.Format + 1}},"program":"9.9.9"}""";
        File.WriteAllText(folder.In("version"), marker);

        var message = Assert.Throws<StartupException>(() => DataVersion.Claim(folder.Path, "1.0.0")).Message;

        Assert.Contains("Install pryvd 9.9.9", message, StringComparison.Ordinal);
        Assert.Contains("To go back to 1.0.0", message, StringComparison.Ordinal);
        Assert.Equal(marker, File.ReadAllText(folder.In("version")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("nonsense")]
    [InlineData("{}")]
    [InlineData("[1]")]
    [InlineData("""{"format":"one","program":"1.0.0"}""")]
    [InlineData("""{"format":1}""")]
    [InlineData("""{"format":99999999999,"program":"1.0.0"}""")]
    public void A_damaged_version_marker_is_rejected(string content)
    {
        File.WriteAllText(folder.In("version"), content);

        Assert.Contains(
            "damaged",
            Assert.Throws<StartupException>(() => DataVersion.Claim(folder.Path, "1.0.0")).Message,
            StringComparison.Ordinal
        );
    }

    public void Dispose() => folder.Dispose();
}
