# Varnish 7 in front of Cairn: /etc/varnish/default.vcl. Needs the package varnish-modules. docs/guides/serve.md.
#
# Change the three places marked CHANGE, then
#   varnishd -C -f /etc/varnish/default.vcl > /dev/null && systemctl reload varnish
#
#   public   GET or HEAD without signature and query: kept until Cairn purges it, and for 60 s at most
#   signed   GET of a presigned URL: the gateway is asked each time whether the URL holds and which ETag the object has; the bytes
#            come from here, and are kept apart for each access key
#   the rest is passed on as it came: Host, path and headers are signed
vcl 4.1;

import blob;
import std;
import var;
import xkey;

backend cairn {
    .host = "10.0.0.11:9000";  # CHANGE: a gateway, or the balancer before them
    .first_byte_timeout = 10m; # a Complete of ten thousand parts
    .between_bytes_timeout = 10m;
}

acl gateways {
    "127.0.0.1";
    "10.0.0.0"/24; # CHANGE: who may purge
}

# X-Cairn-Path: /BUCKET/KEY, as the client has spelled it. Purges come as that.
sub path_find {
    set req.http.X-Cairn-Path = regsub(req.url, "\?.*", "");
    if (req.http.Host ~ "(?i)\.s3\.example\.com(:\d+)?$") { # CHANGE, here and in the next line: --domain of the gateways, if they have one
        set req.http.X-Cairn-Path = "/" + std.tolower(regsub(req.http.Host, "(?i)\.s3\.example\.com(:\d+)?$", "")) + req.http.X-Cairn-Path;
    }
}

sub vcl_recv {
    if (req.restarts > 0) { # the gateway has accepted the signed URL
        return (hash);
    }
    unset req.http.X-Cairn-Step;
    unset req.http.X-Cairn-Checked;
    call path_find;
    if (req.method == "PURGE") {
        if (client.ip !~ gateways || req.http.X-Forwarded-For ~ ",") { # not through another proxy either
            return (synth(403));
        }
        var.global_set("purged", req.xid);
        return (synth(200, "Purged " + xkey.purge(blob.transcode(decoding = URL, encoding = URL, encoded = req.http.X-Cairn-Path))));
    }
    if (req.http.Authorization || req.http.X-Cairn-Path !~ "^/[^/]+/." || req.http.If-Match || req.http.If-Unmodified-Since ||
        req.http.X-Amz-Checksum-Mode || req.http.X-Amz-Expected-Bucket-Owner) {
        return (pass);
    }
    if ((req.method == "GET" || req.method == "HEAD") && req.url !~ "\?") {
        return (hash);
    }
    if (req.method == "GET" && !req.http.Origin && req.url ~ "[?&]X-Amz-SignedHeaders=host(&|$)" &&
        req.url ~ "^[^?]*\?(X-Amz-(Algorithm|Credential|Date|Expires|SignedHeaders|Signature)=[^&]*(&|$))+$") {
        set req.http.X-Cairn-Step = "check";
    }
    return (pass);
}

sub vcl_hash {
    hash_data(regsub(req.url, "\?.*", ""));
    hash_data("host " + req.http.Host);
    if (req.http.X-Cairn-Checked) {
        hash_data("signer " + regsub(req.url, "^.*[?&]X-Amz-Credential=([^&]*?)(%2[Ff]|/)\d{8}(%2[Ff]|/).*$", "\1"));
        hash_data("version " + req.http.X-Cairn-Checked);
    }
    return (lookup);
}

sub vcl_backend_fetch {
    unset bereq.http.X-Cairn-Purged;
    if (bereq.http.X-Cairn-Step == "check") { # 304 if the signer may have it
        set bereq.http.If-None-Match = "*";
        unset bereq.http.If-Modified-Since;
    } else if (!bereq.uncacheable) {
        set bereq.http.X-Cairn-Purged = "last " + var.global_get("purged");
        if (!bereq.http.X-Cairn-Checked) {
            set bereq.http.Cache-Control = "no-cache"; # nothing stale from a gateway with a cache: its purge has come already
        }
    }
}

sub vcl_backend_response {
    set beresp.filters = ""; # an object that is stored with Content-Encoding stays so
    if (bereq.uncacheable) {
        return (deliver);
    }
    # Only objects as they are stored: no refusal, no absence, no answer of a transform. And 32 tags at most.
    if (beresp.status != 200 || !beresp.http.Accept-Ranges || beresp.http.Cache-Control ~ "(?i)no-cache|no-store|private" ||
        beresp.http.X-Amz-Meta-Cache-Tags ~ "^[ ,]*([^ ,]+[ ,]+){32}[^ ,]" ||
        (bereq.http.X-Cairn-Checked && bereq.http.X-Cairn-Checked != beresp.http.ETag + " " + beresp.http.Last-Modified)) {
        set beresp.uncacheable = true;
        set beresp.ttl = 5s;
        return (deliver);
    }
    # A range of a larger one is better asked of the gateway than waited for.
    if (std.integer(beresp.http.Content-Length, 0) > 67108864) {
        return (pass(60s));
    }
    # A change of a bucket's policy is in no journal: it acts here when the gateway is asked again.
    if (beresp.ttl > 60s) {
        set beresp.ttl = 60s;
    }
    # A purge does not find an answer that is still on its way. If any has come meanwhile, this one is asked for again soon.
    if (bereq.http.X-Cairn-Purged != "last " + var.global_get("purged") && beresp.ttl > 0.25s) {
        set beresp.ttl = 0.25s;
    }
    set beresp.grace = 0s;
    set beresp.keep = 1d; # for If-None-Match

    # Purged by its own key, by its bucket, and by each key of that bucket which its cache-tags name.
    var.set("bucket", blob.transcode(decoding = URL, encoding = URL, encoded = regsub(bereq.http.X-Cairn-Path, "^(/[^/]+/).*", "\1")));
    set beresp.http.xkey = var.get("bucket") + " " + blob.transcode(decoding = URL, encoding = URL, encoded = bereq.http.X-Cairn-Path);
    if (beresp.http.X-Amz-Meta-Cache-Tags) {
        set beresp.http.xkey += regsuball(blob.transcode(decoding = IDENTITY, encoding = URL, encoded = " " + beresp.http.X-Amz-Meta-Cache-Tags),
                                          "(?i)(%20|%2c)+", " " + var.get("bucket"));
    }
    return (deliver);
}

sub vcl_deliver {
    if (req.http.X-Cairn-Step == "check" && resp.status == 304) {
        unset req.http.X-Cairn-Step;
        set req.http.X-Cairn-Checked = resp.http.ETag + " " + resp.http.Last-Modified;
        return (restart);
    }
    unset resp.http.xkey;
    if (obj.hits > 0) {
        set resp.http.X-Cache = "HIT";
    } else {
        set resp.http.X-Cache = "MISS";
    }
}
