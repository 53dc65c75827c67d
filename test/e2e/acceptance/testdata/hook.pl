# Receives webhooks and prints them. Perl is the only language in the worker's image.
use IO::Socket::INET;
$| = 1;
my $server = IO::Socket::INET->new(LocalPort => 8080, Listen => 5) or die $!;
while (my $client = $server->accept) {
    my $head = do { local $/ = "\r\n\r\n"; <$client> };
    read $client, my $body, $head =~ /content-length: (\d+)/i ? $1 : 0;
    print "$body\n";
    print $client "HTTP/1.0 204 No Content\r\n\r\n";
}
